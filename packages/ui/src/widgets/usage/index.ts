// SPDX-License-Identifier: MPL-2.0
// Charts of the recorded CPU usage, memory usage and restarts of an allocation, job or node.

export { RangeControl, UsageCharts, usagePollMs, useUsageRange } from './usage-charts.tsx';
