// SPDX-License-Identifier: MPL-2.0
// The Node process and its host: profiles, runtime metrics, the log file and monitor, host diagnostics and health, and
// returning idle memory. Must not know about clusters.

export { DiskMonitor } from './disk-monitor.ts';
export { type DiskUser, diskLevel, sizeText } from './disk-report.ts';
export { hostData } from './host-data.ts';
export { HostHealthMonitor } from './host-health.ts';
export { releaseMemoryWhenIdle } from './idle-memory.ts';
export { LogFile } from './log-file.ts';
export { monitorLog } from './log-monitor.ts';
export { Profiler } from './profiles.ts';
export { RuntimeMetrics } from './runtime-metrics.ts';
export { StoredLog } from './stored-log.ts';
