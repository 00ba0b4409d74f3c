// SPDX-License-Identifier: MPL-2.0
// Answers one task's DNS queries for catalog names. It reads the catalog with the task's workload identity, like the task's
// templates.

import type { CatalogTask, RpcMethod } from '@serai/api';
import { AppError } from '#base';
import { type CallOptions, hasReason, type RpcCaller } from '#rpc';
import { type RpcSourceOptions, rpcSource } from '../../catalog/rpc-source.ts';
import { DnsResponder, type ResponderDependencies, type ResponderOptions } from '../respond.ts';
import type { DnsSettings } from '../settings.ts';
import { readHostResolvers } from './host-resolvers.ts';

/** Maximum number of one task's DNS names that are kept current with blocking queries. Others are read on demand. */
const maxFollowedPerTask = 8;
/** Maximum number of catalog results that an agent caches for one task's DNS queries. Beyond it, entries are evicted. */
const maxResultsPerTask = 32;

/** The task on whose behalf DNS queries are answered. */
export interface DnsTask {
  readonly namespace: string;
  /** Returns its workload identity. `refresh` is true if the previous one was rejected. */
  readonly identity: (signal: AbortSignal, refresh: boolean) => Promise<string>;
  /** Receives the reason why a lookup was denied. */
  readonly onDenied: (message: string) => void;
}

/** Returns the options of the DNS query handler for a task. The host's resolvers follow aliases to other domains. */
export const taskResponderOptions = (settings: DnsSettings): ResponderOptions => ({
  settings,
  recursors: readHostResolvers(),
  clients: ['127.0.0.1/32'],
  ratePerAddress: 0,
});

/** Creates the DNS query handler of one task. `token` is the agent's default token, which adds to the task's permissions. */
export function taskResponder(
  { settings, ...location }: RpcSourceOptions & { readonly settings: DnsSettings },
  task: DnsTask,
  { rpc, ...dependencies }: Omit<ResponderDependencies, 'source'> & { readonly rpc: RpcCaller },
): DnsResponder {
  return new DnsResponder(taskResponderOptions(settings), {
    ...dependencies,
    source: rpcSource(location, { rpc: callerFor(task, rpc) }),
    task: {
      namespace: task.namespace,
      onDenied: task.onDenied,
      limits: { followed: maxFollowedPerTask, results: maxResultsPerTask },
    },
  });
}

/** Adds the task to each catalog read. Without a valid identity, the agent's default token is all that it has. */
function callerFor(task: DnsTask, rpc: RpcCaller): Pick<RpcCaller, 'call'> {
  const call = async (method: RpcMethod, args: Record<string, string>, options: CallOptions = {}) => {
    const { Namespace: ServiceNamespace = '' } = args;
    const read = async (Identity: string): Promise<unknown> => {
      const Task: CatalogTask = { Identity, Namespace: task.namespace, ServiceNamespace };
      return await rpc.call(method, { ...args, Task } as never, options);
    };
    for (const refresh of [false, true]) {
      try {
        return await read(
          await task.identity(options.signal ?? new AbortController().signal, refresh).catch(noIdentity),
        );
      } catch (error) {
        if (!hasReason(error, 'token-not-found', 'token-expired')) throw error;
      }
    }
    return await read('');
  };
  return { call: call as RpcCaller['call'] };
}

function noIdentity(error: unknown): string {
  if (AppError.from(error).code !== 'denied') throw error;
  return '';
}
