// SPDX-License-Identifier: MPL-2.0
// The building blocks of what the audit log says about a call. Fields are an allowlist, since requests and replies hold
// secrets. Pure.

import type { ReplyOf, RequestOf, RpcMethod, StreamMethod } from '@serai/api';
import type { AuditedCall, AuditedCaller, AuditedOutcome } from '#audit';
import type { StateReader } from '#state';

/** The parts of an audit event that depend on a call's arguments and reply. */
export interface Subject
  extends Partial<
    Pick<AuditedCall, 'object' | 'objectName' | 'namespace' | 'job' | 'program' | 'detail' | 'purge' | 'kind'>
  > {
  /** Who the caller has become by a login. */
  readonly caller?: Partial<AuditedCaller>;
  /** Set if the reply reports that the call was not applied. */
  readonly failure?: Pick<AuditedOutcome, 'failure' | 'deniedBy'>;
  readonly effects?: readonly Effect[];
}

/** Something else that a call has done, and that is an event of its own, such as a token that went with its issuer. */
export type Effect = Pick<AuditedCall, 'kind' | 'operation' | 'detail'> &
  Pick<Subject, 'object' | 'objectName'>;

/** A call, its reply if it has succeeded, and the state before and after it. */
export interface Facts<Args, Reply> {
  readonly args: Args;
  readonly reply: Reply | undefined;
  readonly before: StateReader;
  readonly after: StateReader;
}

export type States = Pick<Facts<unknown, unknown>, 'before' | 'after'>;

/** Describes the calls of one method. */
export type Describer = (facts: Facts<never, never>) => Subject;

/** Pairs a method's name with the function that describes its calls. */
export function describer<M extends RpcMethod | StreamMethod>(
  method: M,
  describe: (facts: Facts<RequestOf<M>, M extends RpcMethod ? ReplyOf<M> : never>) => Subject,
): readonly [string, Describer] {
  return [method.name, describe];
}

/** Returns the strings at a path, which may lead through lists. */
export function stringsAt(value: unknown, [field, ...rest]: readonly string[]): string[] {
  if (Array.isArray(value)) return value.flatMap((each) => stringsAt(each, field ? [field, ...rest] : []));
  if (field === undefined) return typeof value === 'string' && value !== '' ? [value] : [];
  return typeof value === 'object' && value !== null ? stringsAt(Reflect.get(value, field), rest) : [];
}

/** Joins the parts of a detail that are set. */
export const sentence = (...parts: readonly (string | false | null | undefined)[]): string =>
  parts.filter(Boolean).join('; ');

/** Returns `noun a, b`, or '' if there are no names. */
export const named = (noun: string, names: readonly string[] | null | undefined): string =>
  names?.length ? `${noun} ${names.join(', ')}` : '';
