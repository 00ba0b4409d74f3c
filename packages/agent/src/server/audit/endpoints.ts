// SPDX-License-Identifier: MPL-2.0
// Audit.*: searches and verifies the cluster's audit log, and serves its files to the other servers.

import {
  Audit_ListFiles,
  Audit_ReadFile,
  Audit_Report,
  Audit_Search,
  Audit_Verify,
  Audit_VerifyCopy,
  type AuditPage,
} from '@serai/api';
import {
  checkCriteria,
  coverageOf,
  endOf,
  maxReportedEvents,
  reportedDecision,
  type SearchCriteria,
  searchEvidence,
} from '#audit';
import { Notifier } from '#base';
import { aclToken, usersOf } from '#state';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import { catchUp, evidenceLogOf } from './catch-up.ts';
import type { AuditContext } from './context.ts';
import { listWaitMs } from './replica.ts';
import { differencesFrom, verifyCluster, verifyCopy } from './verify.ts';

/** Number of audit events in a page, unless the request asks for another. */
const usualPageSize = 500;
/** Maximum number of events in one page of the audit log. A request for more gets a token for the rest. */
const maxAuditPageSize = 5_000;

/** Returns the RPC endpoints of the cluster's audit log. */
export function auditEndpoints(context: AuditContext): readonly Endpoint[] {
  const startedAt = context.clock.nowIso();
  return [
    endpoint(Audit_Search, async (args, { signal }) => {
      const Page = await search(context, args, signal);
      return { Page, ...queryMetaAt(context.store.index), NextToken: Page.NextToken };
    }),
    endpoint(Audit_Verify, async (_, { signal }) => ({
      Verification: await verifyCluster(context, signal),
      ...queryMetaAt(context.store.index),
    })),
    endpoint(Audit_VerifyCopy, async ({ Server, Files }, { signal }) => {
      const report = await verifyCopy(context, signal);
      const Faults = [...(report.Faults ?? []), ...(await differencesFrom(context, Server, Files))];
      return { Report: { ...report, Faults }, Files: evidenceLogOf(context).store.segments.map(endOf) };
    }),
    endpoint(Audit_ListFiles, (args, { signal }) => listFiles(context, args, { run: startedAt, signal })),
    endpoint(Audit_ReadFile, async ({ Name, Offset }) => ({
      Lines: await evidenceLogOf(context).store.readSigned(Name, Offset),
    })),
    endpoint(Audit_Report, (args) => {
      recordReport(context, args);
      return { Index: context.store.index };
    }),
  ];
}

/** Records a client's events, with what only the servers know: its name, and the people behind the tokens. */
function recordReport(
  { store, serverEvidence }: AuditContext,
  { NodeID, Events }: Args<typeof Audit_Report>,
): void {
  const state = store.snapshot();
  const relay = state.node(NodeID)?.Name || NodeID;
  serverEvidence?.requireWritable();
  const isAwaited = false;
  for (const event of (Events ?? []).slice(0, maxReportedEvents)) {
    const token = aclToken(state, event.AccessorID);
    const known = { ...event, Object: event.Object || relay, Users: token ? usersOf(token) : null };
    void serverEvidence?.write(reportedDecision(known, relay), isAwaited);
  }
}

function criteriaOf(args: Args<typeof Audit_Search>): SearchCriteria {
  return {
    sinceMs: args.Since > 0 ? Math.round(args.Since / 1e6) : undefined,
    untilMs: args.Until > 0 ? Math.round(args.Until / 1e6) : undefined,
    kinds: args.Kinds?.flatMap((kinds) => kinds.split(',')) ?? [],
    operation: args.Operation,
    outcome: args.Outcome,
    accessor: args.Accessor,
    user: args.User,
    object: args.Object,
    namespace: args.InNamespace,
    text: args.Text,
  };
}

async function search(
  context: AuditContext,
  args: Args<typeof Audit_Search>,
  signal: AbortSignal,
): Promise<AuditPage> {
  const { clock } = context;
  const { store } = evidenceLogOf(context);
  const criteria = criteriaOf(args);
  checkCriteria(criteria);

  const flush = criteria.kinds?.includes('read') ? 'all' : 'repeats';
  const gaps = await catchUp(context, args.NextToken === '' ? flush : 'none', signal);
  const untilMs = Math.min(criteria.untilMs ?? Infinity, clock.nowMs());
  const Coverage = coverageOf(store.segments, gaps, { sinceMs: criteria.sinceMs, untilMs });

  const size = Math.min(args.PerPage > 0 ? args.PerPage : usualPageSize, maxAuditPageSize);
  const page = { size, isForward: args.Reverse, token: args.NextToken, clock };
  const { events, nextToken } = await searchEvidence(store, criteria, page);
  const Silent = (Coverage.Gaps ?? []).filter(({ Cause }) => Cause === 'silent').map(({ Server }) => Server);
  return { Calls: events, Silent, Coverage, NextToken: nextToken };
}

/** A version counts the appends of one `run` of this server. */
async function listFiles(
  context: AuditContext,
  { After, Wait, Flush, FlushReads }: Args<typeof Audit_ListFiles>,
  { run, signal }: { readonly run: string; readonly signal: AbortSignal },
): Promise<Reply<typeof Audit_ListFiles>> {
  const { store } = evidenceLogOf(context);
  if (Flush) await context.serverEvidence?.flush({ reads: FlushReads });
  const { unwritten } = evidenceLogOf(context);
  const [ofRun, count] = After.split(' ');
  const known = ofRun === run ? Number(count) : -1;
  if (Wait && known === store.version) {
    const until = { clock: context.clock, signal: AbortSignal.any([signal, context.stopping]) };
    await Notifier.anyWithin([store.changed], listWaitMs, until);
  }
  return {
    Files: store.grownSince(known).map(endOf),
    Version: `${run} ${store.version}`,
    IsBehind: unwritten !== undefined,
  };
}
