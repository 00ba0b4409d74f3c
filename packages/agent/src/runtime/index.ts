// SPDX-License-Identifier: MPL-2.0
// The Node process itself: profiles, runtime metrics and returning idle memory. Must not know about clusters.

export { giveMemoryBackAtRest } from './idle-memory.ts';
export { Profiles } from './profiles.ts';
export { RuntimeMetrics } from './runtime-metrics.ts';
