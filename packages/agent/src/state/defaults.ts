// SPDX-License-Identifier: MPL-2.0
// Default rows that exist before anything is written.

import { AutopilotConfig, make, Namespace, NodePool, SchedulerConfiguration } from '@serai/api';

/** The default scheduler configuration: bin packing, with preemption for system jobs only, as in Nomad. */
export const defaultSchedulerConfig: SchedulerConfiguration = make(SchedulerConfiguration, {
  SchedulerAlgorithm: 'binpack',
  PreemptionConfig: {
    SystemSchedulerEnabled: true,
    SysBatchSchedulerEnabled: false,
    BatchSchedulerEnabled: false,
    ServiceSchedulerEnabled: false,
  },
});

/** The default autopilot configuration, the same as Nomad's. Durations are in nanoseconds. */
export const defaultAutopilotConfig: AutopilotConfig = make(AutopilotConfig, {
  CleanupDeadServers: true,
  LastContactThreshold: 200_000_000,
  MaxTrailingLogs: 250,
  ServerStabilizationTime: 10_000_000_000,
});

/** The built-in `default` namespace. */
export const defaultNamespace: Namespace = make(Namespace, {
  Name: 'default',
  Description: 'Default shared namespace',
});

/** The built-in node pools `all` and `default`, which can't be deleted. */
export const builtInNodePools: readonly NodePool[] = [
  make(NodePool, { Name: 'all', Description: 'Node pool with all nodes in the cluster.' }),
  make(NodePool, { Name: 'default', Description: 'Default node pool.' }),
];
