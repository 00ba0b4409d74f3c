// SPDX-License-Identifier: MPL-2.0
// ClientNetwork.Try: the real connection of `serai network explain`.

import { isIP } from 'node:net';
import { ClientNetwork_Try, make, NetworkTrial, type RequestOf } from '@serai/api';
import { AppError } from '#base';
import { findTaskGroup } from '#model';
import { tryConnection } from '#network';
import type { Router } from '#rpc';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';

/** Maximum number of connection trials that a node runs at once, each in a process. Further ones are skipped. */
const maxTrialsAtOnce = 4;
/** The drivers whose tasks are on the host's network unless their group has its own. */
const hostDrivers = ['exec', 'raw_exec', 'java'];

const skipped = (Skipped: string): NetworkTrial => make(NetworkTrial, { Skipped });

async function tryFrom(
  { alloc, tasks }: AllocRunner,
  request: RequestOf<typeof ClientNetwork_Try>,
): Promise<NetworkTrial> {
  const running = (findTaskGroup(alloc.Job, alloc.TaskGroup)?.Tasks ?? []).filter(
    ({ Name }) => tasks.get(Name)?.isRunning,
  );
  const task = running.find(({ Lifecycle }) => !Lifecycle?.Hook) ?? running[0];
  const setup = task && tasks.get(task.Name)?.setup;
  if (!task || !setup) return skipped('the allocation has no running task');
  if (!setup.network && !hostDrivers.includes(task.Driver))
    return skipped(`task "${task.Name}" is in a network of its driver`);
  const mounts = ['/etc/hosts', '/etc/resolv.conf'].map((path) =>
    setup.mounts.findLast(({ target }) => target === path),
  );
  const [hosts = '', resolvConf = ''] = mounts.map((mount) => (mount?.isGenerated ? mount.source : ''));
  if (
    isIP(request.Host) === 0 &&
    (mounts.some((mount) => mount && !mount.isGenerated) || task.Config?.['dns_servers'])
  )
    return skipped(`task "${task.Name}" has its own resolver settings; pass an address`);
  const trial = await tryConnection(setup.network?.path, { request, hosts, resolvConf });
  return { ...trial, Task: task.Name, UsesHostResolver: resolvConf === '' };
}

/** Registers the RPC that tries a connection from an allocation's network. */
export function registerNetworkTrial(
  router: Router,
  client: { readonly runner: (allocId: string) => AllocRunner; readonly disableRemoteExec: boolean },
): void {
  let running = 0;
  router.handle(ClientNetwork_Try, async (request) => {
    if (request.IsExec && client.disableRemoteExec)
      return { Trial: skipped("the node has disable_remote_exec, so it tries only a service's own port") };
    if (running >= maxTrialsAtOnce)
      return { Trial: skipped('the node is busy with other trials; try again') };
    running += 1;
    try {
      return { Trial: await tryFrom(client.runner(request.AllocID), request) };
    } catch (error) {
      return { Trial: skipped(AppError.from(error).message) };
    } finally {
      running -= 1;
    }
  });
}
