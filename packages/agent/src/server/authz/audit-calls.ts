// SPDX-License-Identifier: MPL-2.0
// Writes RPC calls from other machines to the audit log. Local calls were already audited by their listener.

import { KVS_Apply, requirementText } from '@serai/api';
import {
  type AuditedCall,
  type AuditedCaller,
  type AuditedOutcome,
  type Auditor,
  failedOutcome,
  operationName,
} from '#audit';
import { AppError } from '#base';
import type { StateStore } from '#state';
import type { IncomingCall } from './incoming-call.ts';
import { anonymousId, type Principal } from './principal.ts';

/** Lookups that add job details to an audit record. */
interface AuditSources {
  readonly store: Pick<StateStore, 'snapshot'>;
}

/** Runs an RPC on a server, and writes its arrival and then its outcome to the audit log. */
export async function withAudit<T, G extends { readonly caller: Principal }>(
  auditor: Auditor,
  call: IncomingCall & {
    readonly guard: G;
    readonly sources?: AuditSources;
    /** Describes a call that the server makes on a caller's behalf, which no listener has audited. */
    readonly about?: Partial<Pick<AuditedCall, 'object' | 'namespace' | 'commit'>>;
  },
  run: (guard: G, running?: () => void) => Promise<T>,
): Promise<T> {
  if (call.rpc.origin === 'local' && !call.about) return await run(call.guard);
  const record = auditor.begin({ ...auditedCall(call, callerOf(call.guard), call.sources), ...call.about });
  let isRunning = false;
  // Called for each frame of a stream.
  const running = (): void => {
    if (!isRunning && call.method.access.session) record.running?.();
    isRunning = true;
  };
  try {
    if (record.ready) await record.ready;
    const result = await run(call.guard, running);
    record.end(isFailedCheckAndSet(call, result) ? { status: 200, failure: 'conflict' } : { status: 200 });
    return result;
  } catch (error) {
    // A stream that loses its permission midway was still allowed, and has delivered data.
    const outcome = outcomeOf(error);
    record.end(isRunning && outcome.status === 403 ? { status: 200 } : outcome);
    throw error;
  }
}

/** Whether a KV write was not applied, which its reply reports instead of an error. */
const isFailedCheckAndSet = ({ method }: IncomingCall, reply: unknown): boolean =>
  method.name === KVS_Apply.name && (reply as { readonly Done?: boolean }).Done === false;

/** Writes an audit log entry for an RPC that was denied because the peer's TLS certificate does not allow it. */
export function auditDeniedCall(auditor: Auditor, call: IncomingCall, error: AppError): void {
  auditor.begin(auditedCall(call, undefined)).end(outcomeOf(error));
}

function outcomeOf(error: unknown): AuditedOutcome {
  const { status, message: text } = AppError.from(error);
  return failedOutcome(error, { status, text });
}

/** Returns undefined for an invalid token, which is rejected elsewhere. */
function callerOf(who: { readonly caller: Principal }): Principal | undefined {
  try {
    return who.caller;
  } catch {
    return undefined;
  }
}

function auditedCall(
  { method, args, rpc }: IncomingCall,
  caller: Principal | undefined,
  sources?: AuditSources,
): AuditedCall {
  const { Namespace: namespace, AllocID = '' } = args as Readonly<Record<string, string | undefined>>;
  const alloc = method.access.session ? sources?.store.snapshot().alloc(AllocID) : undefined;
  const identity = caller && caller.id !== anonymousId ? identityOf(caller) : { accessorId: '' };
  return {
    entry: 'rpc',
    weight: method.access.audit,
    operation: operationName(method.name),
    capability: requirementText(method.access.capability),
    object: objectOf(args),
    ...programOf(args),
    ...((args as { readonly Purge?: unknown }).Purge === true && { purge: true }),
    ...(alloc && { job: alloc.JobID }),
    namespace: alloc?.Namespace ?? (namespace || 'default'),
    verb: 'RPC',
    endpoint: method.name,
    caller: { ...identity, ...certificateOf(rpc), address: rpc.remoteAddress },
  };
}

type Identity = Pick<AuditedCaller, 'accessorId' | 'name' | 'management'>;

function identityOf(caller: Principal): Identity {
  return {
    accessorId: caller.id,
    name: caller.name,
    management: caller.managesCatalog ?? caller.acl.management,
  };
}

function certificateOf({ peer }: IncomingCall['rpc']): Pick<AuditedCaller, 'certificate' | 'holder'> {
  const [certificate] = peer?.names ?? [];
  const holder = peer?.certified?.holder;
  return {
    ...(certificate === undefined ? {} : { certificate }),
    ...(holder === undefined ? {} : { holder }),
  };
}

/** Request fields that identify the target object. No other field is audited. */
const names = [
  'JobID',
  'AllocID',
  'NodeID',
  'EvalID',
  'DeploymentID',
  'OperationID',
  'AccessorID',
  'Name',
  'Path',
  'TokenID',
] as const;

function objectOf(args: unknown): string {
  const fields = args as Readonly<Record<string, unknown>>;
  const job = fields['Job'];
  if (typeof job === 'object' && job !== null && 'ID' in job && typeof job.ID === 'string') return job.ID;
  const found = names.map((name) => fields[name]).find((value) => typeof value === 'string' && value !== '');
  return typeof found === 'string' ? found : '';
}

/** Returns the command or action that an exec request runs, without its arguments. */
function programOf(args: unknown): Pick<AuditedCall, 'program'> {
  const { Cmd: command, Action: action } = args as { readonly Cmd?: unknown; readonly Action?: unknown };
  const program = Array.isArray(command) ? command[0] : action;
  return typeof program === 'string' && program !== '' ? { program } : {};
}
