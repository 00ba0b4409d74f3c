// SPDX-License-Identifier: MPL-2.0

import { type AuditEvent, auditActorOf, auditOutcomeOf, millisecond, parseDuration } from '@serai/api';
import { objectText, type SearchCriteria, stages } from '#audit';
import { dayMs, UsageError } from '#base';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import type { Flags } from '../../flags.ts';
import { shortId } from '../../output/format.ts';
import { formatList } from '../../output/ui.ts';
import { readEvents, reportCoverage } from './events.ts';
import { auditLogFlags } from './log-files.ts';

/** Number of the newest audit events that a search shows on a terminal, unless it has -limit. */
const terminalLimit = 100;

/** The `serai audit search` command. */
export const command = defineCommand({
  usage: 'audit search [options] [file ...]',
  help: `
Searches the cluster's audit log, and lists the events oldest first: who did what, from where, and with what outcome.
It works from any machine, and needs a management token or the operator capability audit-read.

It says on standard error which servers and which period it has searched. If a server or a part of the period is missing,
it lists what it has found, and exits with 2.

With -local or files, it reads one agent's own log instead. Rotated files are included.`,
  usesApi: true,
  flagsAnywhere: true,
  flags: {
    ...auditLogFlags,
    since: {
      kind: 'text',
      hint: 'time',
      help: 'Start time: RFC 3339, a date in UTC, or a duration before now such as 2h or 7d. Default: the start of the log.',
    },
    until: { kind: 'text', hint: 'time', help: 'End time, in the same formats as -since.' },
    user: {
      kind: 'text',
      hint: 'name',
      help: "A person's name from their login, invitation or token, or namespace/job/group/task of a task. * matches any characters.",
    },
    accessor: {
      kind: 'text',
      hint: 'id',
      help: 'Accessor ID, or ID prefix, of the token. Use "anonymous" for requests without a token.',
    },
    object: {
      kind: 'text',
      hint: 'name',
      help: "Name or ID of the object, such as a variable's path, a job or a token. * matches any characters.",
    },
    operation: {
      kind: 'text',
      hint: 'name',
      help: 'Operation name, such as job.register. * matches any characters.',
    },
    kind: {
      kind: 'text',
      hint: 'kinds',
      help: 'Kinds of event, separated by commas: change, access, login, secret, shell or read. Default: all but allowed reads.',
    },
    namespace: { kind: 'text', hint: 'name', help: 'Namespace of the object. Default: all.' },
    outcome: { kind: 'text', hint: 'word', help: 'Outcome of the request: ok, denied or failed.' },
    limit: {
      kind: 'int',
      help: `Show at most this many of the newest events. 0 shows all. Default: ${terminalLimit} on a terminal, and otherwise all.`,
    },
    json: { kind: 'bool', help: 'Print one JSON object per line.' },
  },
  run: async (context, flags, files): Promise<number> => {
    const { ui } = context;
    const usual = ui.interactive ? terminalLimit : 0;
    const limit = flags.has('limit') ? flags.int('limit') : usual;
    if (limit < 0) throw new UsageError('-limit takes a number of events, or 0 for all');

    let count = 0;
    const print = async (events: readonly AuditEvent[]): Promise<void> => {
      if (events.length === 0) return;
      const table = (): string => formatList([...(count === 0 ? [head] : []), ...events.map(rowOf)]);
      await ui.write(`${flags.bool('json') ? events.map(jsonLine).join('\n') : table()}\n`);
      count += events.length;
    };
    const reading = await readEvents(
      context,
      { flags, files, criteria: criteriaOf(context, flags), limit },
      print,
    );

    if (count === 0 && !flags.bool('json')) ui.output('No calls found');
    if (reading.isCut)
      ui.warn(`These are the newest ${limit} matches, and there are older ones. -limit=0 shows all.`);
    return reportCoverage(context, reading) ? 0 : 2;
  },
});

function criteriaOf(context: CommandContext, flags: FlagsOf<typeof command>): SearchCriteria {
  const given = (name: 'accessor' | 'namespace' | 'object' | 'operation' | 'outcome' | 'user') =>
    flags.text(name) || undefined;
  const accessor = given('accessor');
  if (accessor && !/^([0-9a-f-]+|anonymous|server|task)$/.test(accessor))
    throw new UsageError(`${JSON.stringify(accessor)} is no accessor ID: to search by name, pass -user`);
  return {
    sinceMs: timeOf(context, flags, 'since'),
    untilMs: timeOf(context, flags, 'until'),
    kinds: flags.text('kind').split(',').filter(Boolean),
    accessor,
    user: given('user'),
    object: given('object'),
    operation: given('operation'),
    namespace: given('namespace') === '*' ? undefined : given('namespace'),
    outcome: given('outcome'),
  };
}

function timeOf(
  { clock }: CommandContext,
  flags: Flags<'since' | 'until'>,
  name: 'since' | 'until',
): number | undefined {
  const text = flags.text(name);
  if (text === '') return undefined;
  if (/^\d+d$/.test(text)) return clock.nowMs() - Number.parseInt(text, 10) * dayMs;
  const ns = parseDuration(text);
  if (ns !== undefined) return clock.nowMs() - ns / millisecond;
  // `Date.parse` would also read "7" as July 2001.
  const atMs = /^\d{4}-\d\d-\d\d/.test(text) ? Date.parse(text) : Number.NaN;
  if (Number.isNaN(atMs))
    throw new UsageError(`-${name} takes a time such as 2026-01-02T15:04:05Z or a duration such as 2h or 7d`);
  return atMs;
}

const head = ['Time', 'User', 'Accessor', 'Operation', 'Object', 'Namespace', 'Outcome', 'Address', 'Detail'];

function rowOf(event: AuditEvent): string[] {
  const { AccessorID, Count, Since } = event;
  const repeats = Count ? `${Count} more ${Count === 1 ? 'time' : 'times'} since ${Since}` : '';
  const cells = [
    event.Time,
    auditActorOf(event),
    AccessorID.includes('-') ? shortId(AccessorID) : AccessorID,
    event.Operation,
    objectText(event),
    event.Namespace,
    outcomeText(event),
    event.Address,
    [event.Purge && 'purges the job', event.DeniedBy, event.Detail, repeats].filter(Boolean).join('; '),
  ];
  // Whoever is denied chooses the object's name, and must not be able to draw rows with it.
  return cells.map(
    (cell) => cell.replace(/\p{C}/gu, (each) => `\\u{${each.codePointAt(0)?.toString(16)}}`) || '-',
  );
}

function outcomeText(event: AuditEvent): string {
  const outcome = auditOutcomeOf(event) ?? 'running';
  if (outcome === 'ok' || outcome === 'running') return outcome;
  return event.ExplanationID === '' ? event.Error : `${event.Error} (${event.ExplanationID})`;
}

/** Formats an audit event for -json. Status 0 means not completed, and `Count` that it stands for repeats from `Since` on. */
function jsonLine(event: AuditEvent): string {
  return JSON.stringify({
    id: event.ID,
    time: event.Time,
    stage: event.Status === 0 ? stages.received : stages.complete,
    kind: event.Kind,
    accessorId: event.AccessorID,
    name: event.TokenName,
    user: auditActorOf(event),
    certificate: event.Certificate ?? '',
    address: event.Address,
    operation: event.Operation,
    verb: event.Verb ?? '',
    endpoint: event.Endpoint ?? '',
    capability: event.Capability ?? '',
    object: event.Object,
    objectName: event.ObjectName || undefined,
    job: event.Job ?? '',
    program: event.Program ?? '',
    commit: event.Commit || undefined,
    purge: event.Purge || undefined,
    detail: event.Detail || undefined,
    namespace: event.Namespace,
    outcome: auditOutcomeOf(event) ?? 'running',
    status: event.Status,
    error: event.Error,
    deniedBy: event.DeniedBy || undefined,
    explanationId: event.ExplanationID,
    rights: event.Rights ?? [],
    count: event.Count || undefined,
    since: event.Count || Date.parse(event.Since ?? '') > 0 ? event.Since : undefined,
    server: event.Agent || undefined,
  });
}
