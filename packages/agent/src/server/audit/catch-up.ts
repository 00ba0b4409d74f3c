// SPDX-License-Identifier: MPL-2.0
// Brings this server's copy of the audit log up to date before it answers, and finds out what the answer lacks.

import { type EvidenceLog, type Gap, unwrittenText } from '#audit';
import { AppError } from '#base';
import { deadline } from '#rpc';
import type { Peer } from '../cluster/peers.ts';
import { forgottenServers } from '../cluster/server-health.ts';
import type { AuditContext } from './context.ts';

/** Milliseconds for which a search waits for another server's newest events. Then it reports them as missing. */
const catchUpTimeoutMs = 3_000;

/** @throws AppError `unsupported` if this server keeps no audit log */
export function evidenceLogOf({ serverEvidence, options }: AuditContext): EvidenceLog {
  if (serverEvidence?.log) return serverEvidence.log;
  throw new AppError(
    'unsupported',
    `server ${options.name} keeps no audit log: set audit { enabled = true } in its configuration, and restart it`,
  );
}

/** Another server of the region. `peer` is undefined if it is not running. */
export interface OtherServer {
  readonly id: string;
  readonly name: string;
  readonly peer: Peer | undefined;
}

/** Returns the other servers that belong to the region, running or not. */
export function otherServers(context: AuditContext): OtherServer[] {
  const shortName = (name: string): string => name.replace(`.${context.options.region}`, '');
  return [
    ...context.servers.members.map((peer) => ({
      id: peer.id,
      name: shortName(peer.name),
      peer: peer.status === 'alive' ? peer : undefined,
    })),
    ...forgottenServers(context).map(({ ID, Name }) => ({ id: ID, name: shortName(Name), peer: undefined })),
  ];
}

/** Says why a server could not be asked. */
export function silenceText({ peer }: OtherServer, error: unknown): string {
  if (!peer) return 'the server is down. If it is gone for good, remove it with "serai node remove"';
  const { code, message } = AppError.from(error);
  if (code === 'unsupported') return 'the server is not upgraded yet, or its audit log is disabled';
  return code === 'timeout' ? 'the server did not respond in time, or is still being copied' : message;
}

/** Which counts of repeats the servers write first: none, all but those of routine reads, or all. */
export type Flush = 'none' | 'repeats' | 'all';

/**
 * Copies the other servers' audit logs, after each has written the pending counts that `flush` selects. Returns the periods
 * that this server's copy still lacks.
 */
export async function catchUp(context: AuditContext, flush: Flush, signal: AbortSignal): Promise<Gap[]> {
  const { clock, auditReplica, serverEvidence } = context;
  const log = evidenceLogOf(context);
  if (flush !== 'none') await serverEvidence?.flush({ reads: flush === 'all' });
  await log.rescan();

  const request = { Flush: flush !== 'none', FlushReads: flush === 'all' };
  const gapOf = (server: OtherServer, error?: unknown): Gap => ({
    server: server.name,
    sinceMs: log.store.segments
      .filter(({ start }) => start.server_id === server.id)
      .reduce((last, { endMs }) => Math.max(last, endMs), 0),
    untilMs: clock.nowMs(),
    cause: 'silent',
    text: silenceText(server, error),
  });
  const ask = async (server: OtherServer): Promise<Gap[]> => {
    if (!server.peer) return [gapOf(server)];
    const limit = deadline(clock, { signal, timeoutMs: catchUpTimeoutMs }, 'copying the audit log');
    try {
      const { IsBehind } = await auditReplica.copyFrom(server.peer, request, limit.signal);
      return IsBehind ? [{ ...gapOf(server), cause: 'unrecorded', text: unwrittenText }] : [];
    } catch (error) {
      return [gapOf(server, limit.signal.aborted ? limit.signal.reason : error)];
    } finally {
      limit.done();
    }
  };
  const silent = await Promise.all(otherServers(context).map(ask));
  return [...log.gaps, ...silent.flat()];
}
