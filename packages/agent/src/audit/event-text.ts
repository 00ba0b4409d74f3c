// SPDX-License-Identifier: MPL-2.0
// Formats a call as a JSON event in the shape of Nomad's audit log, plus `action`. Fields are an allowlist: a new field
// of a call is not recorded until it is added here.

import { type AuditedCall, type AuditedOutcome, type Decision, failureTexts, stages } from './call.ts';
import { jobEffectOf } from './operation.ts';

/**
 * Maximum length in characters of one value in an audit event, since callers control some values. Longer ones are
 * truncated.
 */
const maxValueLength = 512;

/** Maximum number of policies, roles or permissions in an audit event. Further ones are replaced by `…`. */
const maxListedNames = 64;

const quoted = (value: string): string =>
  JSON.stringify(value.length > maxValueLength ? `${value.slice(0, maxValueLength)}…` : value);

/** `,"name":["a","b"]`, or nothing. */
function list(name: string, values: readonly string[] | undefined): string {
  if (values === undefined || values.length === 0) return '';
  const kept = values.length > maxListedNames ? [...values.slice(0, maxListedNames), '…'] : values;
  return `,"${name}":[${kept.map(quoted).join(',')}]`;
}
const optional = (name: string, value: string | undefined): string =>
  value === undefined || value === '' ? '' : `,"${name}":${quoted(value)}`;

/** A command line that was quoted by mistake arrives as one argument, and the rest of it may hold a secret. */
const programOf = ({ program }: AuditedCall): string | undefined => program?.split(/[\s=]/, 1)[0];

/** The preformatted JSON that the two audit log lines of one API call (received and completed) share. */
export interface FormattedCall {
  readonly id: string;
  readonly middle: string;
}

/** Formats the JSON that the two audit log lines of one API call (received and completed) share. */
export function formatCall(id: string, call: AuditedCall): FormattedCall {
  const { caller } = call;
  const auth =
    `"auth":{"accessor_id":${quoted(caller.accessorId || 'anonymous')}` +
    optional('name', caller.name) +
    (caller.users?.join() === caller.name ? '' : list('users', caller.users)) +
    (caller.management === undefined ? '' : `,"management":${caller.management === true}`) +
    (caller.global === undefined ? '' : `,"global":${caller.global === true}`) +
    list('policies', caller.policies) +
    list('roles', caller.roles) +
    optional('certificate', caller.certificate) +
    optional('holder', caller.holder);
  const request =
    `"request":{"id":"${id}","operation":${quoted(call.verb)},"endpoint":${quoted(call.endpoint)}` +
    `,"namespace":{"id":${quoted(call.namespace)}}` +
    `,"request_meta":{"remote_address":${quoted(caller.address)}${optional('user_agent', caller.userAgent)}${optional('relay', caller.relay)}}`;
  const action =
    `"action":{"name":${quoted(call.operation)},"kind":"${call.kind}","entry":"${call.entry}"` +
    `,"capability":${quoted(call.capability)}${optional('object', call.object)}${optional('job', call.job)}${optional('program', programOf(call))}${optional('commit', call.commit)}` +
    optional('object_name', call.objectName) +
    optional('detail', call.detail) +
    optional('effect', jobEffectOf(call.operation)) +
    (call.purge ? ',"purge":true' : '');
  return { id, middle: `${auth}},${request}},${action}}` };
}

/** Formats the audit event for a received call, without the closing brace, because the chain appends its own fields. */
export function formatReceivedEvent(call: FormattedCall, at: string): string {
  return `${head(call, stages.received, at)},${call.middle}}`;
}

/** Formats the audit event for a completed call, without the closing brace. */
export function formatCompleteEvent(call: FormattedCall, at: string, outcome: AuditedOutcome): string {
  const { failure, explanation, deniedBy, status, rights } = outcome;
  const error = failure === undefined ? '' : `,"error":"${failureTexts[failure]}"`;
  const response = `"response":{"status_code":"${Number(status)}"${error}${optional('denied_by', deniedBy)}${optional('explanation_id', explanation)}${list('rights', rights)}}`;
  return `${head(call, stages.complete, at)},${call.middle},${response}}`;
}

/** Formats a decision as the audit event of a completed call, without the closing brace. */
export function formatDecision(id: string, at: string, { call, outcome, count, since }: Decision): string {
  const repeats = count === undefined ? '' : `,"count":${Number(count)}`;
  return `${formatCompleteEvent(formatCall(id, call), at, outcome)}${repeats}${optional('since', since)}`;
}

function head({ id }: FormattedCall, stage: string, at: string): string {
  return `{"created_at":"${at}","event_type":"audit","payload":{"id":"${id}","stage":"${stage}","type":"audit","timestamp":"${at}","version":1`;
}
