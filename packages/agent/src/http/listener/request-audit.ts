// SPDX-License-Identifier: MPL-2.0
// The audit record of one HTTP request: exactly one per request, whether it is answered, denied or upgraded to a session.
// The server that authorizes the request's RPC records it as evidence, so this agent does that only if there is none.

import type { CallSource, RpcMethod, StreamMethod } from '@serai/api';
import {
  type AuditedCall,
  type AuditedOutcome,
  type AuditedSubject,
  type AuditRecord,
  failedOutcome,
  isRefusal,
  namespaceOfRights,
  operationOfCall,
} from '#audit';
import { must } from '#base';
import type { RpcCaller } from '#rpc';
import type { HttpDependencies, Identity } from '../dependencies.ts';
import type { Dialect } from '../dialects/dialect.ts';
import { type AuditedRequest, allocationOf, auditedCall } from '../request/audited.ts';
import type { SessionAudit, SessionSubject } from '../response/outcome.ts';

/**
 * Maximum number of permissions recorded for one HTTP request. Further ones are not recorded. Few requests need more
 * than two.
 */
const maxRecordedPermissions = 16;

type Dependencies = Pick<HttpDependencies, 'auditor' | 'evidence' | 'findAllocation'>;

/** Manages the single audit record of an HTTP request or WebSocket session. */
export class RequestAudit {
  /** Permissions that the request used; servers in this process add them while they respond. */
  readonly rights = new Set<string>();
  /** The caller, as far as it is known. */
  identity: Identity = { accessorId: '' };
  readonly #request: AuditedRequest;
  readonly #deps: Dependencies;
  readonly #dialect: Dialect;
  #session: Partial<AuditedSubject & Omit<SessionSubject, 'allocId'>> = {};
  #record: AuditRecord | undefined;
  #call: AuditedCall | undefined;
  #subject: AuditedSubject | undefined;
  #ended = false;
  #isApplied = true;
  #hasMadeCalls = false;
  /** Whether a server has had a call that stands for this request. */
  #isWithServer = false;

  constructor(request: AuditedRequest, dependencies: Dependencies, dialect: Dialect) {
    this.#request = request;
    this.#deps = dependencies;
    this.#dialect = dialect;
  }

  /** Starts the record, once. The request must wait for its `ready`. */
  begin(): AuditRecord {
    if (this.#record) return this.#record;
    // An allocation is found by its ID alone, whichever namespace the request names.
    const allocId = allocationOf(this.#request);
    const alloc = allocId === undefined ? undefined : this.#deps.findAllocation?.(allocId);
    const call = Object.assign(
      auditedCall(this.#request, this.identity),
      alloc && { namespace: alloc.Namespace },
      this.#session,
    );
    this.#call = call;
    this.#subject = call;
    this.#record = this.#deps.auditor.begin(call);
    return this.#record;
  }

  /** Starts the record, and returns what the request must wait for. @throws AppError if it could not be recorded */
  admit(): Promise<void> | undefined {
    const { ready } = this.begin();
    // Another server may take what this one can't record.
    if (!this.#request.route.by) this.#deps.evidence?.admit(must(this.#call, 'audited call'));
    return ready;
  }

  /** Wraps an RPC caller so that its calls name this request as their source, and report the permissions that they use. */
  attributing(rpc: RpcCaller): RpcCaller {
    const onPermission = (right: string): void => {
      if (this.rights.size < maxRecordedPermissions) this.rights.add(right);
    };
    return {
      // Not a spread: handlers pass their whole `Call` as the options.
      call: (method, args, { signal, timeoutMs, failoverAfterMs } = {}) =>
        rpc.call(method, this.#withSource(method, args), {
          signal,
          timeoutMs,
          failoverAfterMs,
          onPermission,
        }),
      stream: (method, args, { signal } = {}) =>
        rpc.stream(method, this.#withSource(method, args), { signal, onPermission }),
    };
  }

  #withSource<Args>(method: RpcMethod | StreamMethod, args: Args): Args {
    const { caller, verb, endpoint, operation, kind } =
      this.#call ?? auditedCall(this.#request, this.identity);
    this.#hasMadeCalls = true;
    // The route's own method stands for the request even as a dry run, which is a read.
    const isOwn = kind === 'read' || method === this.#request.route.by;
    this.#isWithServer ||= isOwn || operationOfCall(method, args, operation).kind !== 'read';
    const Via: CallSource = {
      Address: caller.address,
      UserAgent: caller.userAgent ?? '',
      Certificate: caller.certificate ?? '',
      Holder: caller.holder ?? '',
      Verb: verb,
      Endpoint: endpoint,
      Operation: operation,
      Object: this.#subject?.object ?? '',
      Commit: '',
      Relay: '',
      IsRecorded: false,
    };
    return { ...args, Via };
  }

  about(subject: AuditedSubject): void {
    this.#subject = subject;
    this.#record?.about(subject);
  }

  /** Records the request as a conflict, although its handler returns a response instead of an error. */
  notApplied(): void {
    this.#isApplied = false;
  }

  succeeded(status: number): void {
    this.#end(this.#isApplied && status !== 409 ? { status } : { status, failure: 'conflict' });
  }

  failed(error: unknown): AuditedOutcome {
    const outcome = failedOutcome(error, this.#dialect.failure(error));
    // Rate-limited requests are only counted, so that they can't fill the log.
    if (this.#record || outcome.failure !== 'limit') this.#end(outcome);
    return outcome;
  }

  /** The record as a WebSocket session uses it. `identify` authenticates the token of the session's handshake. */
  session(identify: (token: string) => Promise<Identity>, failed: (error: unknown) => void): SessionAudit {
    return {
      begin: async (token, { allocId, job, program }) => {
        const alloc = this.#deps.findAllocation?.(allocId);
        this.#session = { program, job: alloc?.JobID ?? job, ...(alloc && { namespace: alloc.Namespace }) };
        this.identity = await identify(token);
        await this.admit();
      },
      failed,
    };
  }

  #end(outcome: AuditedOutcome): void {
    if (this.#ended) return;
    this.#ended = true;
    const record = this.begin();
    const rights = [...this.rights];
    // The permission check saw the object's own namespace, as for a deployment that is named by its ID.
    const namespace = namespaceOfRights(rights);
    const subject = this.#subject;
    if (subject && namespace && subject.namespace !== namespace && subject.namespace !== '*')
      this.about({ object: subject.object, namespace });
    record.end({ ...outcome, rights });
    this.#recordEvidence(outcome);
  }

  #recordEvidence(outcome: AuditedOutcome): void {
    const call = must(this.#call, 'audited call');
    const { here } = this.#request.route.security;
    const isDeniedThere = this.#hasMadeCalls && isRefusal(outcome);
    // A generated policy needs the permission that this agent has checked, too.
    const isOwnRead = call.kind === 'read' && here !== undefined && !outcome.failure;
    if (!isOwnRead && (this.#isWithServer || isDeniedThere)) return;
    if (!isOwnRead && call.weight === 'none' && !isRefusal(outcome)) return;
    const { object, namespace } = this.#subject ?? call;
    void this.#deps.evidence?.record({ call: { ...call, object, namespace }, outcome })?.catch(() => {});
  }
}
