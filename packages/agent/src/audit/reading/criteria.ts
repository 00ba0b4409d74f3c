// SPDX-License-Identifier: MPL-2.0
// Decides which audit events a search finds. Pure.

import { type AuditEvent, auditKinds, auditOutcomeOf, auditOutcomes } from '@serai/api';
import { AppError } from '#base';
import { glob } from '../filter.ts';
import { jobEffectOf } from '../operation.ts';

/** Filters for searching the audit log. An event must match all that are set. */
export interface SearchCriteria {
  readonly sinceMs?: number | undefined;
  readonly untilMs?: number | undefined;
  /** Without any, all events match except routine reads. */
  readonly kinds?: readonly string[] | undefined;
  /** Matches by prefix. */
  readonly accessor?: string | undefined;
  /** This and the next two are patterns in which `*` matches any characters, such as `token.*`. */
  readonly operation?: string | undefined;
  readonly user?: string | undefined;
  /** Matches an object's ID, name or job, with or without `<namespace>/` before it. */
  readonly object?: string | undefined;
  readonly namespace?: string | undefined;
  readonly outcome?: string | undefined;
  /** Matches a part of any name in the event. */
  readonly text?: string | undefined;
}

/** @throws AppError `invalid` if a kind or outcome does not exist, since the search would then find nothing */
export function checkCriteria({
  kinds = [],
  outcome,
  sinceMs = 0,
  untilMs = Infinity,
}: SearchCriteria): void {
  const unknown = kinds.find((kind) => !auditKinds.some((each) => each === kind));
  if (unknown !== undefined)
    throw new AppError(
      'invalid',
      `${JSON.stringify(unknown)} is no kind of event: use ${auditKinds.join(', ')}`,
    );
  if (outcome && !auditOutcomes.some((each) => each === outcome))
    throw new AppError('invalid', 'outcome must be ok, denied or failed');
  if (sinceMs > untilMs)
    throw new AppError('invalid', 'the period ends before it starts: swap "since" and "until"');
}

/** Whether an event is an allowed read of something that is not secret. */
export const isRoutineRead = (event: AuditEvent): boolean =>
  event.Kind === 'read' && auditOutcomeOf(event) !== 'denied';

function objectNames({ Object: object, ObjectName, Job, Namespace }: AuditEvent): string[] {
  // One call can act on several objects.
  const names = [object, ...object.split(' '), ObjectName, ...(ObjectName?.split(', ') ?? []), Job];
  return names.flatMap((name) => (name ? [name, `${Namespace}/${name}`] : []));
}

function mentions(event: AuditEvent, text: string): boolean {
  const { Operation, TokenName, AccessorID, Address, Program, Detail, DeniedBy } = event;
  const parts = [Operation, TokenName, AccessorID, Address, Program, Detail, DeniedBy, ...objectNames(event)];
  return [...parts, ...(event.Users ?? [])].some((part) => part?.toLowerCase().includes(text));
}

/** Returns a predicate that tests whether an event matches the criteria. */
export function matcher(criteria: SearchCriteria): (event: AuditEvent) => boolean {
  const { sinceMs = 0, untilMs = Infinity, kinds = [], accessor, namespace, outcome } = criteria;
  const [operation, user, object] = [criteria.operation, criteria.user, criteria.object].map((pattern) =>
    pattern ? glob(pattern) : undefined,
  );
  const text = criteria.text?.toLowerCase();
  return (event) => {
    // A count stands for all the time since its first repeat.
    if (Date.parse(event.Time) < sinceMs || Date.parse(event.Since ?? event.Time) > untilMs) return false;
    if (kinds.length === 0 ? isRoutineRead(event) : !kinds.includes(event.Kind)) return false;
    if (accessor && !event.AccessorID.startsWith(accessor)) return false;
    if (operation && !operation(event.Operation) && !operation(jobEffectOf(event.Operation) ?? ''))
      return false;
    if (user && ![event.TokenName, ...(event.Users ?? [])].some(user)) return false;
    if (object && !objectNames(event).some(object)) return false;
    if (namespace && event.Namespace !== namespace) return false;
    if (text && !mentions(event, text)) return false;
    return !outcome || outcome === auditOutcomeOf(event);
  };
}

/** Returns a test that is much faster than parsing a line, and passes every line whose event matches the criteria. */
export function lineFilter(criteria: SearchCriteria): (line: string) => boolean {
  const { kinds = [], outcome, accessor, operation, user, object, namespace, text } = criteria;
  // JSON writes these characters as they are, and none of them is special in a regular expression.
  const words = [accessor, operation, user, object, namespace, text].flatMap(
    (pattern) => pattern?.match(/[\w-]+/g) ?? [],
  );
  const tests = [
    ...words.toSorted((a, b) => b.length - a.length).map((word) => new RegExp(word, 'i')),
    ...(outcome === 'denied' || outcome === 'failed' ? [/"error":|"status_code":"[45]/] : []),
    ...(kinds.length > 0 ? [new RegExp(`"kind":"(?:${kinds.join('|')})"`)] : []),
  ];
  return (line) => line.includes('"event_type":"audit"') && tests.every((test) => test.test(line));
}
