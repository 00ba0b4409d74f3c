// SPDX-License-Identifier: MPL-2.0
// The list of all RPC endpoints that a client serves.

import {
  ClientBackup_Run,
  ClientLogs_Search,
  ClientNetwork_Dial,
  ClientUsage_Read,
  type HostStats,
} from '@serai/api';
import { type Clock, dialAll, type Logger, type Metrics } from '#base';
import type { AgentDiagnostics, Router } from '#rpc';
import type { HostVolumes } from '#volumes';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';
import type { Allocs } from '../allocs/allocs.ts';
import type { NodeBackups } from '../backup/node-backups.ts';
import type { AllocCollector } from '../gc/collector.ts';
import type { TaskLogs } from '../logs/task-logs.ts';
import type { DynamicMeta } from '../node/dynamic-meta.ts';
import type { TaskDrivers } from '../options.ts';
import type { UsageRecorder } from '../stats/usage-recorder.ts';
import { findDriver } from '../task-runner/task-runner-options.ts';
import type { CsiVolumes } from '../volumes/open-csi.ts';
import { registerAgent } from './agent.ts';
import { checkNode, registerAllocations } from './allocations.ts';
import { registerClientStats } from './client-stats.ts';
import { registerCsi } from './csi.ts';
import { ExecEndpoint } from './exec.ts';
import { FileSystemEndpoint } from './file-system.ts';
import { registerHostVolumes } from './host-volumes.ts';
import { registerImages } from './images.ts';
import { registerNetworkTrial } from './network-trial.ts';
import { type NodeIdentityParts, registerNodeIdentity } from './node-identity.ts';
import { registerNodeMeta } from './node-meta.ts';
import { rpcTimer } from './timed.ts';

/** The parts of a client that its RPC endpoints use. */
export interface ServedClient {
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly log: Logger;
  readonly diagnostics: AgentDiagnostics;
  readonly disableRemoteExec: boolean;
  readonly drivers: TaskDrivers;
  readonly driverAllowed: (name: string) => boolean;
  readonly nodeId: () => string;
  /** Identifies this run of the agent. */
  readonly instance: string;
  /** Available once the client has started. */
  readonly parts: () => NodeIdentityParts & {
    readonly allocs: Allocs;
    readonly collector: AllocCollector;
    readonly volumes: HostVolumes;
    readonly backups: NodeBackups;
    readonly csi: CsiVolumes;
    readonly meta: DynamicMeta;
    readonly usage: UsageRecorder;
    readonly logs: TaskLogs;
  };
  readonly stats: () => Promise<HostStats>;
  readonly onMetaChange: () => void;
}

/** Registers all of a client's RPC endpoints. */
export function registerClient(router: Router, client: ServedClient): void {
  const { clock, metrics, log, diagnostics, parts, nodeId } = client;
  const runner = (allocId: string): AllocRunner => parts().allocs.get(allocId);
  const timed = rpcTimer(clock, metrics);
  const own = { timed, checkNode: (id: string) => checkNode(id, nodeId()) };
  new FileSystemEndpoint({ clock, timed, runner, logsOf: (each) => parts().logs.current(each) }).register(
    router,
  );
  new ExecEndpoint({ timed, log, runner, disabled: client.disableRemoteExec }).register(router);
  registerNetworkTrial(router, { runner, disableRemoteExec: client.disableRemoteExec });
  router.handle(ClientNetwork_Dial, async ({ Addresses }) => ({
    Outcomes: await dialAll(Addresses ?? [], clock),
  }));
  registerAllocations(router, {
    ...own,
    runner,
    collect: (allocId) => parts().allocs.collect(allocId),
    collectAll: () => parts().collector.collectAll(),
  });
  registerAgent(router, { ...own, clock, nodeId, diagnostics });
  registerClientStats(router, { ...own, stats: client.stats });
  router.handle(ClientUsage_Read, (args) => parts().usage.read(args));
  router.handle(ClientLogs_Search, (args) => parts().logs.search(args));
  registerHostVolumes(router, { ...own, volumes: () => parts().volumes });
  registerImages(router, { ...own, driver: (name) => findDriver(client, name) });
  router.handleStream(ClientBackup_Run, async (order, stream, { signal }) => {
    own.checkNode(order.NodeID);
    await parts().backups.run(order, stream, signal);
  });
  registerCsi(router, { ...own, csi: () => parts().csi });
  registerNodeIdentity(router, { ...own, parts });
  registerNodeMeta(router, {
    ...own,
    instance: client.instance,
    meta: () => parts().meta,
    onChange: client.onMetaChange,
  });
}
