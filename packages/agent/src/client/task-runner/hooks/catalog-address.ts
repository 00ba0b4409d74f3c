// SPDX-License-Identifier: MPL-2.0
// Task hook that lets a task with a `consul` block reach the built-in catalog's HTTP API from any network.

import { join } from 'node:path';
import { AppError } from '#base';
import type { TaskSetup } from '#drivers';
import { requestsConsulToken } from '#model';
import type { AllocNetworks } from '#network';
import { groupCatalogAddress } from '../../identity/catalog-ports.ts';
import { consulSocketName, type TaskApi } from '../../identity/task-api.ts';
import { taskEvents } from '../../task/task-events.ts';
import type { TaskContext, TaskHook } from '../../task/task-hook.ts';
import { visiblePaths } from '../../task/visible-paths.ts';
import { nativeService } from './connect-native.ts';

const variable = 'CONSUL_HTTP_ADDR';

function needsAddress(context: TaskContext): boolean {
  const { task, node } = context;
  if (!requestsConsulToken(task) || node.Attributes?.['consul.builtin'] !== 'true') return false;
  // A Connect native task gets its address from that hook.
  return task.Env?.[variable] === undefined && nativeService(context) === undefined;
}

/** Returns a container's `network_mode`, which is '' by default, or undefined for a task that is not a container. */
const containerNetworkOf = ({ task }: TaskContext): unknown =>
  ['docker', 'podman'].includes(task.Driver) ? (task.Config?.['network_mode'] ?? '') : undefined;

/** Creates the task hook that provides `CONSUL_HTTP_ADDR`: a TCP address where possible, since not all clients take a socket. */
export function catalogAddressHook({
  taskApi,
  networks,
}: {
  readonly taskApi: TaskApi | undefined;
  readonly networks: Pick<AllocNetworks, 'find'> | undefined;
}): TaskHook {
  const name = 'catalog_address';
  if (!taskApi) return { name };
  const openTcp = async (context: TaskContext): Promise<string | undefined> => {
    const { alloc, task, emit } = context;
    const netns = networks?.find(alloc.ID)?.namespace?.path;
    const mode = containerNetworkOf(context);
    if (mode || !netns) return (mode ?? 'host') === 'host' ? taskApi.catalogAddress?.() : undefined;
    try {
      await taskApi.catalogPorts.open(alloc.ID, task.Name, netns);
      return groupCatalogAddress;
    } catch (error) {
      emit(
        taskEvents.hookMessage(
          `The catalog is only at secrets/${consulSocketName}: ${AppError.from(error).message}`,
        ),
      );
      return undefined;
    }
  };
  const open = async (context: TaskContext, { user }: TaskSetup): Promise<string> => {
    const address = await openTcp(context);
    if (address) return address;
    await taskApi.open(context, user, consulSocketName);
    const { secretsDir } = visiblePaths(context.paths, context.driver.capabilities.fsIsolation);
    return `unix://${join(secretsDir, consulSocketName)}`;
  };
  return {
    name,
    prestart: async (context, setup) =>
      needsAddress(context) ? { env: { [variable]: await open(context, setup) } } : {},
    // The listener closed when the previous agent exited.
    whileRunning: async (context, { recovered, setup }) => {
      if (recovered && needsAddress(context)) await open(context, setup);
    },
    stop: async (context) => {
      taskApi.catalogPorts.close(context.alloc.ID, context.task.Name);
      taskApi.close(context, consulSocketName);
    },
  };
}
