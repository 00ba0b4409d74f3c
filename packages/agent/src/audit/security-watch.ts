// SPDX-License-Identifier: MPL-2.0
// Counts and logs denied calls for alerting, whether or not an audit log is configured.

import type { Clock, Logger, Metrics } from '#base';
import type { Auditor, AuditRecord } from './auditor.ts';
import { type AuditedCall, type AuditedOutcome, failureTexts } from './call.ts';

/**
 * Maximum number of log lines about denied calls per second. Further ones are suppressed, so that a caller can't fill
 * the disk.
 */
export const maxDenialLogLines = 20;
const windowMs = 1_000;

/** The clock, logger, metrics and next audit recorder of the component that counts and logs denied API calls. */
export interface SecurityWatchDependencies {
  /** The Auditor to which every call is passed on. */
  readonly auditor: Auditor;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Called for each request that the web UI's port or Consul's API denies without the ACL system, which counts its own. */
  readonly onOwnDenial?: () => void;
}

/**
 * An audit recorder that counts denied API calls in metrics and reports them in the agent's log. It passes every call
 * on to the next recorder.
 */
export class SecurityWatch implements Auditor {
  readonly #dependencies: SecurityWatchDependencies;
  #windowEndsMs = 0;
  #lines = 0;
  #suppressed = 0;

  constructor(dependencies: SecurityWatchDependencies) {
    this.#dependencies = dependencies;
    // Start at zero so that alerts on an increase see the first event.
    const { metrics } = dependencies;
    metrics.incr('nomad.client.acl.auth_failure', 0);
    metrics.incr('nomad.client.job.register_failure', 0);
    metrics.incr('nomad.audit.failure', 0);
    metrics.incr('nomad.http.rate_limited', 0);
  }

  begin(call: AuditedCall): AuditRecord {
    const record = this.#dependencies.auditor.begin(call);
    const end = (outcome: AuditedOutcome): void => {
      record.end(outcome);
      if (outcome.failure !== undefined) this.#failed(call, record.id, outcome);
    };
    return { id: record.id, ready: record.ready, about: (subject) => record.about(subject), end };
  }

  #failed(call: AuditedCall, id: string, { status, failure, explanation }: AuditedOutcome): void {
    const { metrics } = this.#dependencies;
    if (call.operation === 'job.register') metrics.incr('nomad.client.job.register_failure');
    // A job that an admission rule refuses is no attack on the ACL system.
    if ((failure !== 'denied' || status !== 403) && failure !== 'unauthenticated') return;
    if (failure === 'denied' && explanation === undefined && call.verb !== 'RPC')
      this.#dependencies.onOwnDenial?.();
    if (failure === 'denied') metrics.incr('nomad.acl.denied', 1, { capability: call.capability });
    else metrics.incr('nomad.client.acl.auth_failure');
    if (!this.#mayLog()) return;
    this.#dependencies.log.warn(failureTexts[failure], {
      operation: call.operation,
      accessor_id: call.caller.accessorId || 'anonymous',
      remote: call.caller.address,
      ...(id === '' ? {} : { audit_id: id }),
      ...(explanation === undefined ? {} : { request_id: explanation }),
    });
  }

  #mayLog(): boolean {
    const { clock, log } = this.#dependencies;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#windowEndsMs) {
      if (this.#suppressed > 0) log.warn('further calls were denied', { count: this.#suppressed });
      this.#windowEndsMs = nowMs + windowMs;
      this.#lines = 0;
      this.#suppressed = 0;
    }
    if (this.#lines < maxDenialLogLines) {
      this.#lines += 1;
      return true;
    }
    this.#suppressed += 1;
    return false;
  }
}
