// SPDX-License-Identifier: MPL-2.0
// Which servers to join: server_join, and the older keys beside it.

import type { AgentSettings } from '../schema/agent.ts';
import type { ConfigProblems } from './problems.ts';

/** The addresses of servers to join, and how often to retry. */
export interface JoinConfig {
  readonly startJoin: readonly string[];
  readonly retryJoin: readonly string[];
  /** 0: unlimited */
  readonly retryMax: number;
  readonly retryIntervalMs: number;
}

/** Compiles a server's join settings from `server_join` or the legacy keys, and reports conflicts. */
export function serverJoin(settings: AgentSettings, problems: ConfigProblems): JoinConfig {
  const { server } = settings;
  const block = server.serverJoin;
  const oldKeys = ['start_join', 'retry_join', 'retry_max', 'retry_interval'].filter((key) =>
    problems.isSet(`server.${key}`),
  );
  const hasBlock = block.startJoin.length > 0 || block.retryJoin.length > 0;
  if (hasBlock && oldKeys.length > 0) {
    problems.error(
      `server.${oldKeys[0]}`,
      'server_join and {retry_join,start_join,retry_max,retry_interval} cannot both be defined; prefer setting the server_join block',
    );
  }
  const join: JoinConfig = hasBlock
    ? block
    : {
        startJoin: server.startJoin,
        retryJoin: server.retryJoin,
        retryMax: server.retryMax || block.retryMax,
        retryIntervalMs: server.retryIntervalMs || block.retryIntervalMs,
      };
  if (join.startJoin.length > 0 && join.retryJoin.length > 0) {
    problems.error(
      'server.server_join.start_join',
      'retry_join and start_join cannot both be defined; prefer setting retry_join',
    );
  }
  rejectCloudAutoJoin('server', join, problems);
  return join;
}

/** Validates and returns a client's `server_join` settings. */
export function clientJoin(settings: AgentSettings, problems: ConfigProblems): JoinConfig {
  const join = settings.client.serverJoin;
  if (join.startJoin.length > 0) {
    problems.error(
      'client.server_join.start_join',
      'start_join is not supported for Nomad clients; use retry_join',
    );
  }
  rejectCloudAutoJoin('client', join, problems);
  return join;
}

/** Rejects cloud auto-join at startup, since an agent that never finds its peers would look healthy. */
function rejectCloudAutoJoin(agent: 'server' | 'client', join: JoinConfig, problems: ConfigProblems): void {
  for (const [key, addresses] of [
    ['start_join', join.startJoin],
    ['retry_join', join.retryJoin],
  ] as const) {
    const asked = addresses.find((address) => /\bprovider=/.test(address));
    if (asked === undefined) continue;
    const block = `${agent}.server_join.${key}`;
    problems.error(
      problems.isSet(block) ? block : `${agent}.${key}`,
      `${JSON.stringify(asked)}: cloud auto-join is not supported; use the servers' addresses, or a DNS name that resolves to them`,
    );
  }
}
