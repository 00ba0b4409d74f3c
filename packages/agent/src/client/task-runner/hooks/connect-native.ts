// SPDX-License-Identifier: MPL-2.0
// Task hook that gives the task of a Connect native service Consul's API and the SPIFFE Workload API, in any network mode.

import { join } from 'node:path';
import type { Clock, SafeOwner } from '#base';
import { meshKey, meshServicesOf, workloadApi } from '#mesh';
import { isOutage } from '#rpc';
import { defaultIdentityName } from '#secrets';
import type { IdentitySigner } from '../../identity/identity-signer.ts';
import { consulSocketName, type TaskApi } from '../../identity/task-api.ts';
import type { NativeTaskRecord } from '../../mesh/mesh-store.ts';
import type { NodeMesh } from '../../mesh/node-mesh.ts';
import type { TaskContext, TaskHook } from '../../task/task-hook.ts';
import { visiblePaths } from '../../task/visible-paths.ts';

const spiffeSocketName = 'spiffe.sock';
/** Time in milliseconds for which a native task waits for its node to have its certificates. Then it starts anyway. */
const readyWaitMs = 10_000;
/** Time in milliseconds for which a restarting native task waits for a new token. Then it keeps its last one. */
const newTokenWaitMs = 3_000;

/**
 * The Task API, workload identity signer and service mesh with which a client gives a Connect native task access to
 * Consul's API and the SPIFFE Workload API.
 */
export interface ConnectNativeDependencies {
  readonly taskApi: TaskApi | undefined;
  readonly identities: IdentitySigner;
  readonly mesh?: NodeMesh;
  readonly clock: Clock;
}

/** Returns the name of the task's first native service. */
export function nativeService({ group, task }: TaskContext): string | undefined {
  const ofGroup = (group.Services ?? []).filter(({ TaskName }) => TaskName === '' || TaskName === task.Name);
  return [...ofGroup, ...(task.Services ?? [])].find(({ Connect }) => Connect?.Native)?.Name;
}

/** Returns a task's record for the node's mesh, without a token. */
function recordOf({ alloc, group, task }: TaskContext): NativeTaskRecord {
  const { ID: AllocID, Namespace, JobID, TaskGroup } = alloc;
  return {
    AllocID,
    Task: task.Name,
    Namespace,
    Token: '',
    TokenExpiresMs: 0,
    Name: [Namespace, JobID, TaskGroup, task.Name].join('/'),
    Identities: meshServicesOf(group)
      .filter(({ Connect }) => Connect?.Native)
      .map(({ Name }) => meshKey({ namespace: Namespace, name: Name })),
  };
}

/** Has the node serve a task, and returns its token: a new one or, while the servers are away, its last one. */
async function enroll(
  context: TaskContext,
  {
    mesh: { natives },
    identities,
    clock,
  }: { readonly mesh: NodeMesh; readonly identities: IdentitySigner; readonly clock: Clock },
): Promise<string> {
  const { alloc, task, signal } = context;
  const record = recordOf(context);
  const last = natives.find(record);
  const lastToken = last && natives.hasValidToken(last) ? last.Token : undefined;
  const late = new AbortController();
  const timer = lastToken === undefined ? undefined : clock.after(newTokenWaitMs, () => late.abort());
  const request = { alloc, taskName: task.Name, names: [defaultIdentityName] };
  try {
    const [signed] = await identities.sign(request, AbortSignal.any([signal, late.signal]));
    const Token = signed?.token ?? '';
    natives.add({ ...record, Token, TokenExpiresMs: signed?.expiresMs ?? 0 });
    await natives.untilReady(record, readyWaitMs, signal);
    return Token;
  } catch (error) {
    if (lastToken === undefined || signal.aborted || !(late.signal.aborted || isOutage(error))) throw error;
    return lastToken;
  } finally {
    timer?.cancel();
  }
}

async function openSockets(
  context: TaskContext,
  owner: SafeOwner | null,
  {
    taskApi,
    mesh,
    service,
  }: { readonly taskApi: TaskApi; readonly mesh: NodeMesh; readonly service: string },
): Promise<void> {
  const identity = meshKey({ namespace: context.alloc.Namespace, name: service });
  const serve = workloadApi((signal) =>
    mesh.natives.watchSvid({ allocId: context.alloc.ID, identity }, signal),
  );
  await taskApi.open(context, owner, consulSocketName);
  await taskApi.open(context, owner, spiffeSocketName, serve);
}

/** Creates the task hook that serves secrets/consul.sock and secrets/spiffe.sock, and tells the task where they are. */
export const connectNativeHook = ({
  taskApi,
  identities,
  mesh,
  clock,
}: ConnectNativeDependencies): TaskHook => ({
  name: 'connect_native',
  prestart: async (context, { user }) => {
    const service = nativeService(context);
    if (!taskApi || !mesh || service === undefined) return {};
    const token = await enroll(context, { mesh, identities, clock });
    await openSockets(context, user, { taskApi, mesh, service });
    const { task, paths, driver } = context;
    const { secretsDir } = visiblePaths(paths, driver.capabilities.fsIsolation);
    const env = {
      CONSUL_HTTP_ADDR: `unix://${join(secretsDir, consulSocketName)}`,
      CONSUL_HTTP_TOKEN: token,
      SPIFFE_ENDPOINT_SOCKET: `unix://${join(secretsDir, spiffeSocketName)}`,
    };
    return {
      env: Object.fromEntries(Object.entries(env).filter(([name]) => task.Env?.[name] === undefined)),
    };
  },
  // The sockets closed when the previous agent exited.
  whileRunning: async (context, { recovered, setup }) => {
    const service = nativeService(context);
    if (!recovered || !taskApi || !mesh || service === undefined) return;
    const record = recordOf(context);
    if (!mesh.natives.find(record)) mesh.natives.add(record);
    await openSockets(context, setup.user, { taskApi, mesh, service });
  },
  stop: async (context) => {
    for (const name of [consulSocketName, spiffeSocketName]) taskApi?.close(context, name);
  },
});
