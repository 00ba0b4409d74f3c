// SPDX-License-Identifier: MPL-2.0
// Records the calls that a server authorizes. Each is one event of the cluster's audit log, on whichever path it came. A
// call that no listener of this agent has seen also goes to the agent's own sinks.

import {
  ACL_Authorize,
  CallSource,
  CatalogACL_Rights,
  Job_Validate,
  Join_Claim,
  Join_Rejoin,
  make,
  Pki_Renew,
  requirementText,
} from '@serai/api';
import {
  type AuditedCall,
  type AuditedCaller,
  type AuditedOutcome,
  type Auditor,
  type EvidenceRecorder,
  failedOutcome,
  isRefusal,
  namespaceOfRights,
  operationOfCall,
  refusedJobsOf,
} from '#audit';
import { AppError } from '#base';
import { frameError, type RpcContext } from '#rpc';
import type { StateReader, StateStore } from '#state';
import type { AccessGuard } from './guard.ts';
import type { IncomingCall } from './incoming-call.ts';
import { anonymousId, type Principal } from './principal.ts';
import type { Subject } from './subjects/describer.ts';
import { subjectOf } from './subjects/subject.ts';

/** What a server records its calls with. */
export interface AuditServices {
  /** The agent's own sinks. */
  readonly auditor: Auditor;
  readonly evidence: EvidenceRecorder;
  readonly store: Pick<StateStore, 'snapshot'>;
}

/** Agents make these calls to identify the caller of a request, which they then report themselves. */
const lookups: ReadonlySet<string> = new Set([ACL_Authorize.name, CatalogACL_Rights.name]);

const sourceOf = (args: unknown): CallSource | undefined =>
  (args as { readonly Via?: CallSource | null }).Via ?? undefined;

/**
 * Returns a call's arguments with its source as this server knows it, for the server that will authorize it. Only an
 * agent may say where a call came from, and the source then names that agent.
 */
export function withSource<Args>(
  { method, rpc }: Pick<IncomingCall, 'method' | 'rpc'>,
  args: Args,
  isFromServer: boolean,
): Args {
  const claimed = sourceOf(args);
  if (rpc.origin === 'local' || isFromServer || (!claimed && method.access.audit === 'none')) return args;
  const { certificate = '', holder = '' } = certificateOf(rpc);
  const isAgent = !rpc.peer || rpc.peer.roles.some(({ role }) => role !== 'cli');
  const Via =
    claimed && isAgent
      ? { ...claimed, Relay: holder || rpc.remoteAddress, IsRecorded: false }
      : make(CallSource, { Address: rpc.remoteAddress, Certificate: certificate, Holder: holder });
  return { ...args, Via };
}

const enveloped = [Join_Claim, Join_Rejoin, Pki_Renew];

/** Returns the call that another server has passed on in an envelope, which is the one to record. */
function unwrapped(call: IncomingCall): IncomingCall {
  const method = enveloped.find(({ access }) => access.envelope === call.method.name);
  return method
    ? { ...call, method, args: (call.args as { readonly Request?: object }).Request ?? {} }
    : call;
}

/** The audit record of one RPC. */
class CallAudit {
  readonly #services: AuditServices;
  readonly #incoming: IncomingCall;
  readonly #before: StateReader;
  readonly #plain: AuditedCall;
  #isDecided = false;

  constructor(services: AuditServices, incoming: IncomingCall, caller: Principal | undefined) {
    this.#services = services;
    this.#incoming = unwrapped(incoming);
    this.#before = services.store.snapshot();
    this.#plain = plainCall(this.#incoming, caller);
  }

  /** Whether the agent's own sinks get the call. A listener has logged one that came with an HTTP request. */
  get isLogged(): boolean {
    const { rpc, args } = this.#incoming;
    return rpc.origin !== 'local' || (this.#plain.kind !== 'read' && !sourceOf(args)?.Endpoint);
  }

  /** @throws AppError `unavailable` if the call must not run, because it could not be recorded */
  admit(): void {
    this.#services.evidence.admit(this.#plain);
  }

  /** The call for the agent's own sinks, which show each hop as it arrived. */
  get arrival(): AuditedCall {
    const { method, rpc } = this.#incoming;
    const call = method.access.audit === 'none' ? this.#plain : this.#described(this.#subject(undefined));
    const { accessorId, name, management } = call.caller;
    const caller = { accessorId, name, management, ...certificateOf(rpc), address: rpc.remoteAddress };
    return { ...call, entry: 'rpc', verb: 'RPC', endpoint: method.name, caller };
  }

  /** Records the decision, once. The reply must wait for the result. */
  decide(outcome: AuditedOutcome, reply?: unknown): Promise<void> | undefined {
    const { method, args } = this.#incoming;
    if (this.#isDecided || lookups.has(method.name) || sourceOf(args)?.IsRecorded) return undefined;
    this.#isDecided = true;
    // Only its reply says whether a validation is a denial.
    const isRoutine = this.#plain.kind === 'read' && !isRefusal(outcome) && method !== Job_Validate;
    // Agents' own calls, such as heartbeats, are not even counted.
    if (isRoutine && method.access.audit === 'none' && !sourceOf(args)?.Endpoint) return undefined;

    const { evidence } = this.#services;
    if (isRoutine) return evidence.record({ call: this.#plain, outcome });

    const { failure, effects = [], ...subject } = this.#subject(reply);
    const call = this.#described(subject, outcome.rights);
    const written = evidence.record({ call, outcome: failure ? { ...outcome, ...failure } : outcome });
    if (effects.length === 0 || isRefusal(outcome)) return written;
    const others = effects.map((effect) =>
      evidence.record({ call: { ...call, ...effect }, outcome: { status: 200 } }),
    );
    return Promise.all([written, ...others]).then(() => {});
  }

  /** Whether the call is decided before its first frame. A stream that writes is decided at its end. */
  get isDecidedEarly(): boolean {
    return ['read', 'secret', 'shell'].includes(this.#plain.kind);
  }

  /** Records the jobs that rules have refused within a call that stands for many, such as an apply. */
  recordRefusedJobs(error: unknown): void {
    for (const { deniedBy, ...job } of refusedJobsOf(error))
      void this.#services.evidence.record({
        call: {
          ...this.#plain,
          ...job,
          operation: this.#plain.kind === 'read' ? 'job.plan' : 'job.register',
        },
        outcome: { status: 400, failure: 'denied', deniedBy },
      });
  }

  #subject(reply: unknown): Subject {
    const { method, args } = this.#incoming;
    const after = this.#services.store.snapshot();
    return subjectOf(method.name, { args, reply, before: this.#before, after });
  }

  #described({ caller, effects: _, ...subject }: Subject, rights: readonly string[] = []): AuditedCall {
    const plain = this.#plain;
    return {
      ...plain,
      ...subject,
      caller: { ...plain.caller, ...caller },
      object: subject.object || sourceOf(this.#incoming.args)?.Object || '',
      // The permission check saw the object's own namespace, as for a deployment that is named by its ID.
      namespace:
        (plain.namespace !== '*' && namespaceOfRights(rights)) || subject.namespace || plain.namespace,
    };
  }
}

/**
 * Runs an RPC on a server, and records it. `run` must call `running` with each frame before it sends it, and wait for the
 * result.
 */
export async function withAudit<T, G extends Pick<AccessGuard, 'caller' | 'rights'>>(
  services: AuditServices,
  call: IncomingCall & { readonly guard: G },
  run: (guard: G, running: (frame: unknown) => Promise<void> | undefined) => Promise<T>,
): Promise<T> {
  const { guard } = call;
  const audit = new CallAudit(services, call, callerOf(guard));
  const record = audit.isLogged ? services.auditor.begin(audit.arrival) : undefined;
  const allowed = (): AuditedOutcome => ({ status: 200, rights: [...guard.rights] });
  let isRunning = false;
  const running = (frame: unknown): Promise<void> | undefined => {
    if (isRunning) return undefined;
    isRunning = true;
    // A node can still refuse what the server has allowed, as for a file in a task's secrets directory.
    const error = frameError(frame);
    if (error) return audit.decide({ ...allowed(), ...outcomeOf(error) });
    return audit.isDecidedEarly ? audit.decide(allowed()) : undefined;
  };
  try {
    audit.admit();
    if (record?.ready) await record.ready;
    const reply = await run(guard, running);
    const outcome: AuditedOutcome = isConflict(reply) ? { ...allowed(), failure: 'conflict' } : allowed();
    const written = audit.decide(outcome, reply);
    if (written) await written;
    record?.end(outcome);
    return reply;
  } catch (error) {
    // A stream that loses its permission midway was still allowed, and has delivered data.
    const failed = { ...outcomeOf(error), rights: [...guard.rights] };
    const outcome = isRunning && failed.status === 403 ? allowed() : failed;
    if (!isRefusal(outcome)) audit.recordRefusedJobs(error);
    void audit.decide(outcome)?.catch(() => {});
    record?.end(outcome);
    throw error;
  }
}

/** Whether a check-and-set or a lock was not applied, which its reply reports instead of an error. */
function isConflict(reply: unknown): boolean {
  const { Done, Result } = (reply ?? {}) as { readonly Done?: unknown; readonly Result?: unknown };
  return Done === false || Result === 'conflict' || Result === 'conflict-redacted';
}

/** Records an RPC that was denied because the peer's TLS certificate does not allow it. */
export function auditDeniedCall(services: AuditServices, call: IncomingCall, error: AppError): void {
  const audit = new CallAudit(services, call, undefined);
  const outcome = { ...outcomeOf(error), deniedBy: 'the role of its certificate' };
  services.auditor.begin(audit.arrival).end(outcome);
  void audit.decide(outcome);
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

/** Describes a call without its object, which a routine read doesn't need. */
function plainCall({ method, args, rpc }: IncomingCall, principal: Principal | undefined): AuditedCall {
  const source = sourceOf(args);
  const known = principal?.id === anonymousId ? undefined : principal;
  const { certificate, holder } = source
    ? { certificate: source.Certificate, holder: source.Holder }
    : certificateOf(rpc);
  const { Commit } = args as { readonly Commit?: string };
  const { operation, kind } = operationOfCall(method, args, source?.Operation);
  const caller: AuditedCaller = {
    accessorId: known?.id ?? '',
    name: known?.name,
    users: known?.users,
    management: known && (known.managesCatalog ?? known.acl.management),
    policies: known?.policies,
    roles: known?.roles,
    isTask: known?.kind === 'workload',
    certificate,
    holder,
    address: source?.Address ?? rpc.remoteAddress,
    userAgent: source?.UserAgent,
    relay: source?.Relay,
  };
  return {
    entry: source?.Endpoint ? 'http' : 'rpc',
    weight: method.access.audit,
    operation,
    kind,
    capability: requirementText(method.access.capability),
    object: '',
    namespace: (args as { readonly Namespace?: string }).Namespace || 'default',
    commit: source?.Commit || Commit,
    verb: source?.Verb || 'RPC',
    endpoint: source?.Endpoint || method.name,
    caller,
  };
}

function certificateOf({ peer }: RpcContext): Pick<AuditedCaller, 'certificate' | 'holder'> {
  return { certificate: peer?.names[0], holder: peer?.certified?.holder };
}
