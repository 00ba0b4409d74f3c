// SPDX-License-Identifier: MPL-2.0
// The Node process and its host: profiles, runtime metrics, the log file and monitor, host diagnostics and health, and
// returning idle memory. Must not know about clusters.

export { hostData } from './host-data.ts';
export { MachineTroubles } from './host-health.ts';
export { giveMemoryBackAtRest } from './idle-memory.ts';
export { LogFile } from './log-file.ts';
export { monitorLog } from './log-monitor.ts';
export { Profiles } from './profiles.ts';
export { RuntimeMetrics } from './runtime-metrics.ts';
