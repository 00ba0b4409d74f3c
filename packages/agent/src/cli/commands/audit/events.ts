// SPDX-License-Identifier: MPL-2.0
// Reads audit events for a command: from the cluster's audit log, or from the files of one agent.

import { type AuditCoverage, type AuditEvent, type AuditGap, auditKinds, routes } from '@serai/api';
import { checkCriteria, linesOf, matcher, readEvent, type SearchCriteria } from '#audit';
import { AppError, counted } from '#base';
import type { ApiFlag } from '../../api-flags.ts';
import type { CommandContext } from '../../command.ts';
import { connect } from '../../connection/api.ts';
import { connectionProblem } from '../../failure.ts';
import type { Flags } from '../../flags.ts';
import { findAuditLogFiles, readsFiles } from './log-files.ts';

/** Number of audit events that a command requests, or prints, at once. */
const pageSize = 5_000;

/** Which events to read, and from where. */
export interface EventQuery {
  readonly flags: Flags<ApiFlag | 'data-dir' | 'local'>;
  /** The files to read instead of the cluster's log. */
  readonly files: readonly string[];
  readonly criteria: SearchCriteria;
  /** Reads only this many of the newest events. 0 reads all. */
  readonly limit: number;
}

/** What an answer covers. */
export interface Reading {
  /** Undefined for files. */
  readonly coverage: AuditCoverage | undefined;
  /** Whether the limit has left out older events. */
  readonly isCut: boolean;
}

/** Returns the `kinds` that select every event, including routine reads. For files, that is the default. */
export const everyKind = (flags: EventQuery['flags'], files: readonly string[]): readonly string[] =>
  readsFiles(flags, files) ? [] : auditKinds;

type OnEvents = (events: readonly AuditEvent[]) => Promise<void> | void;

/** Passes the matching events to `onEvents` in batches, oldest first. */
export async function readEvents(
  context: CommandContext,
  query: EventQuery,
  onEvents: OnEvents,
): Promise<Reading> {
  checkCriteria(query.criteria);
  if (readsFiles(query.flags, query.files)) return await readFiles(context, query, onEvents);
  return await readCluster(context, query, onEvents).catch(withLocalHint);
}

/** Rethrows an error from reading the cluster's audit log. A connection or permission error gets a hint to use -local. */
export function withLocalHint(error: unknown): never {
  const { message } = AppError.from(error);
  if (!connectionProblem(error) && !/Permission denied/.test(message)) throw error;
  const need =
    "The cluster's audit log needs a running server, and a management token or the operator capability audit-read.";
  throw new Error(`${message}\n${need} To read this machine's own log, pass -local.`);
}

/** Reads the cluster's audit log: the newest `limit` events, or with a limit of 0 all of them, page by page. */
async function readCluster(
  context: CommandContext,
  { flags, criteria, limit }: EventQuery,
  onEvents: OnEvents,
): Promise<Reading> {
  const { client } = connect(context, flags);
  const { sinceMs, untilMs, kinds, namespace, ...names } = criteria;
  // The API reads 0 as no bound, so a time before 1970 becomes 1 ns.
  const toNs = (ms: number | undefined): number | undefined => ms && Math.max(1, Math.round(ms) * 1e6);
  let query = { ...names, since: toNs(sinceMs), until: toNs(untilMs), kind: kinds, in_namespace: namespace };
  const newest: AuditEvent[] = [];
  const gaps = new Map<string, AuditGap>();
  let first: AuditCoverage | undefined;
  let nextToken = '';
  do {
    // One more than the limit shows whether it leaves any out.
    const perPage = limit > 0 ? Math.min(pageSize, limit + 1 - newest.length) : pageSize;
    // The servers return the newest events first, or with `reverse` the oldest.
    const options = { perPage, nextToken, reverse: limit === 0 };
    const { Calls, Coverage, NextToken } = await client.value(routes.audit.search, { query, options });
    // Only an older server reports no covered period. It ignores most filters, and has only its newest events.
    if (!(Date.parse(Coverage.Until) > 0))
      throw new Error("The server is too old to keep the cluster's audit log. Upgrade it, or pass -local.");
    if (limit > 0) newest.push(...(Calls ?? []));
    else await onEvents(Calls ?? []);

    // Later pages end where the first did, although another server may answer them.
    first ??= Coverage;
    query = { ...query, until: toNs(Date.parse(first.Until)) };
    for (const gap of Coverage.Gaps ?? []) gaps.set(`${gap.Server} ${gap.Cause} ${gap.Since}`, gap);
    nextToken = NextToken;
  } while (nextToken !== '' && newest.length <= limit);

  if (limit > 0) await onEvents(newest.slice(0, limit).reverse());
  return { coverage: { ...first, Gaps: [...gaps.values()] }, isCut: newest.length > limit };
}

/** Yields one event per request in an agent's log: its completion, or at the end its arrival (status 0) if it never completed. */
async function* requestsIn(files: readonly string[]): AsyncGenerator<AuditEvent> {
  const running = new Map<string, AuditEvent>();
  for await (const { text } of linesOf(files)) {
    const event = readEvent(text);
    if (event?.Status === 0) running.set(event.ID, event);
    if (!event || event.Status === 0) continue;
    running.delete(event.ID);
    yield event;
  }
  yield* running.values();
}

/** Reads one agent's audit log files: the newest `limit` events, or with a limit of 0 all of them, in batches. */
async function readFiles(context: CommandContext, query: EventQuery, onEvents: OnEvents): Promise<Reading> {
  const { criteria, limit } = query;
  const { files } = await findAuditLogFiles(context, query.flags, query.files);
  // Without a filter, every kind matches, including '' for older lines that have none.
  const matches = matcher({
    ...criteria,
    kinds: criteria.kinds?.length ? criteria.kinds : [...auditKinds, ''],
  });
  let found: AuditEvent[] = [];
  let count = 0;
  for await (const event of requestsIn(files)) {
    if (!matches(event)) continue;
    count += 1;
    // To bound memory, a full buffer is passed on, or with a limit trimmed to the newest events.
    if (found.push(event) < limit + pageSize) continue;
    if (limit === 0) await onEvents(found);
    found = limit === 0 ? [] : found.slice(-limit);
  }
  await onEvents(found.slice(-limit));
  return { coverage: undefined, isCut: limit > 0 && count > limit };
}

/** Describes a period that the audit log lacks. */
export function gapText({ Server, Since, Until, Text }: AuditGap): string {
  const period = Date.parse(Since) > 0 ? `from ${Since} to ${Until}` : `before ${Until}`;
  return `the events${Server && ` of ${Server}`} ${period}: ${Text}`;
}

/** Prints to standard error which servers and period an audit search covered. Returns false if the log has gaps there. */
export function reportCoverage({ ui }: CommandContext, { coverage }: Reading): boolean {
  if (!coverage) {
    ui.warn("Searched one agent's files, not the cluster's audit log.");
    return true;
  }
  const { Since, Until, Servers, Gaps } = coverage;
  const servers = Servers ?? [];
  ui.warn(`Searched ${counted(servers.length, 'server')} (${servers.join(', ')}) from ${Since} to ${Until}.`);
  for (const gap of Gaps ?? []) ui.error(`Incomplete: this answer lacks ${gapText(gap)}.`);
  return !Gaps?.length;
}
