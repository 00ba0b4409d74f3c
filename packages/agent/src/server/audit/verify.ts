// SPDX-License-Identifier: MPL-2.0
// Verifies the cluster's audit log: each server checks its own copy, and the copies are compared.

import { Audit_VerifyCopy, AuditCopyReport, type AuditVerification, make } from '@serai/api';
import { coverageOf, divergedSegments, endOf, type SegmentEnd, signerOf, verifyStore } from '#audit';
import { minuteMs } from '#base';
import { catchUp, evidenceLogOf, type OtherServer, otherServers, silenceText } from './catch-up.ts';
import type { AuditContext } from './context.ts';

/** Timeout in milliseconds for another server to verify its copy of the audit log. */
const verifyTimeoutMs = 30 * minuteMs;

/** Verifies this server's copy, after it has fetched what it lacked. */
export async function verifyCopy(context: AuditContext, signal: AbortSignal): Promise<AuditCopyReport> {
  const { store, retentionMs } = evidenceLogOf(context);
  const gaps = await catchUp(context, 'none', signal);
  const { events, faults } = await verifyStore(store, signal);
  return {
    Server: context.options.name,
    Error: '',
    Files: store.segments.length,
    Events: events,
    Retention: retentionMs * 1e6,
    Faults: faults,
    Coverage: coverageOf(store.segments, gaps, { sinceMs: 0, untilMs: context.clock.nowMs() }),
  };
}

/** Describes the files in which this server's copy differs from that of `server`. */
export async function differencesFrom(
  context: AuditContext,
  server: string,
  ends: readonly SegmentEnd[] | null,
): Promise<string[]> {
  const names = await divergedSegments(evidenceLogOf(context).store, ends ?? []);
  const [first, second] = [context.options.name, server].sort();
  return names.map((name) => `${name}: the copies on ${first} and ${second} differ`);
}

async function verifyOther(
  context: AuditContext,
  server: OtherServer,
  signal: AbortSignal,
): Promise<AuditCopyReport> {
  const { options, calls } = context;
  const unasked = (error?: unknown): AuditCopyReport =>
    make(AuditCopyReport, { Server: server.name, Error: silenceText(server, error) });
  if (!server.peer) return unasked();

  const args = make(Audit_VerifyCopy.request, {
    Region: options.region,
    Server: options.name,
    Files: evidenceLogOf(context).store.segments.map(endOf),
  });
  try {
    const reply = await calls
      .to(server.peer)
      .call(Audit_VerifyCopy, args, { signal, timeoutMs: verifyTimeoutMs });
    const report = reply.Report ?? unasked();
    const differences = await differencesFrom(context, report.Server, reply.Files);
    return { ...report, Faults: [...new Set([...(report.Faults ?? []), ...differences])] };
  } catch (error) {
    return unasked(error);
  }
}

/** Has all servers verify their copies. */
export async function verifyCluster(context: AuditContext, signal: AbortSignal): Promise<AuditVerification> {
  const { store } = evidenceLogOf(context);
  await evidenceLogOf(context).rescan();
  const Copies = await Promise.all([
    verifyCopy(context, signal),
    ...otherServers(context).map((server) => verifyOther(context, server, signal)),
  ]);
  const signers = store.segments.map((segment) => ({
    Server: segment.start.agent,
    KeyID: signerOf(segment),
  }));
  const distinct = new Map(signers.map((signer) => [`${signer.Server} ${signer.KeyID}`, signer]));
  return {
    Copies: Copies.sort((a, b) => a.Server.localeCompare(b.Server)),
    Signers: [...distinct.values()].sort((a, b) => a.Server.localeCompare(b.Server)),
  };
}
