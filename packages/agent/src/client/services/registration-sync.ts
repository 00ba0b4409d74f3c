// SPDX-License-Identifier: MPL-2.0
// Syncs this node's service registrations to the servers, retrying failures. Everything is resent after the servers
// lose contact with the node, and periodically in case they were restored from a snapshot.

import {
  make,
  type ServiceCheckState,
  type ServiceRegistration,
  ServiceRegistration_DeleteByID,
  ServiceRegistration_Upsert,
} from '@serai/api';
import { AppError, type Clock, type Logger, Notifier, type Random, TaskSet } from '#base';
import { hasReason, type RpcCaller } from '#rpc';
import { withAttachedChecks } from '../mesh/registrations.ts';
import { jitteredMs, reportTimeoutMs, retryBackoffMs, retryMs } from '../node/retry.ts';

/** Maximum number of service registrations in one RPC. The rest is sent in the next. */
export const maxRegistrationsPerCall = 100;
/**
 * Maximum total length in JSON characters of the service registrations in one RPC. A larger registration is sent alone.
 */
export const maxCallLength = 256 * 1024;
/**
 * Minimum interval in milliseconds between full resyncs of service registrations, jittered up to twice that. Unchanged
 * registrations cause no write.
 */
export const fullSyncIntervalMs = 10 * 60_000;
/** Timeout in milliseconds for an RPC that syncs service registrations. After it, the call is retried. */
const callTimeoutMs = 30_000;

/** The region and node secret with which a client sends its service registrations to the servers. */
export interface RegistrationSyncOptions {
  readonly region: string;
  readonly secretId: string;
}

/** The RPC client and other services with which a client syncs its service registrations to the servers. */
export interface RegistrationSyncDependencies {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly registered: (signal: AbortSignal) => Promise<void>;
}

interface Removal {
  readonly namespace: string;
  readonly allocId: string;
  /** The IDs of the services that were added in the same change. */
  readonly replacedBy: readonly string[];
}

/** Keeps this node's service registrations in sync with the servers. */
export class RegistrationSync {
  readonly #options: RegistrationSyncOptions;
  readonly #deps: RegistrationSyncDependencies;
  readonly #work: TaskSet;
  readonly #wake = new Notifier();
  readonly #progress = new Notifier();
  readonly #wanted = new Map<string, ServiceRegistration>();
  readonly #removals = new Map<string, Removal>();
  /** The JSON that was last sent, by ID. It includes rejected registrations, which would only be rejected again. */
  readonly #settled = new Map<string, string>();
  /** Checks that the agent's Consul API added, such as maintenance mode, by service ID. */
  readonly #attached = new Map<string, readonly ServiceCheckState[]>();
  #onChange: () => void = () => {};
  /** Incremented by each full resync. */
  #round = 0;
  /** When the next full resync is due, in monotonic milliseconds. Every check result wakes the loop, and must not postpone it. */
  #fullSyncAtMs: number | undefined;

  constructor(options: RegistrationSyncOptions, dependencies: RegistrationSyncDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    this.#work.run('service sync', (signal) => this.#loop(signal));
  }
  async stop(): Promise<void> {
    await this.#work.stop();
  }

  /** Number of services that should be registered. */
  get size(): number {
    return this.#wanted.size;
  }

  /** Replaces an allocation's desired services, deregistering those that are gone. */
  set(allocId: string, registrations: readonly ServiceRegistration[]): void {
    const ids = new Set(registrations.map((registration) => registration.ID));
    const replacedBy = [...ids].filter((id) => !this.#wanted.has(id));
    for (const known of [...this.#wanted.values()]) {
      if (known.AllocID !== allocId || ids.has(known.ID)) continue;
      this.#wanted.delete(known.ID);
      this.#removals.set(known.ID, { namespace: known.Namespace, allocId, replacedBy });
    }
    for (const registration of registrations) {
      this.#wanted.set(registration.ID, registration);
      this.#removals.delete(registration.ID);
    }
    this.#wake.notify();
    this.#onChange();
  }

  /** The services that should be registered, by ID. */
  get registrations(): ReadonlyMap<string, ServiceRegistration> {
    return this.#wanted;
  }

  /** Sets the function that is called after `registrations` may have changed. */
  onChange(listener: () => void): void {
    this.#onChange = listener;
  }

  /** Replaces the checks that are sent with a service in addition to those of its job. */
  attachChecks(id: string, checks: readonly ServiceCheckState[]): void {
    if (checks.length > 0) this.#attached.set(id, checks);
    else this.#attached.delete(id);
    this.#wake.notify();
  }

  /** Sends all registrations again, since the servers may have lost them. */
  repeat(): void {
    this.#round += 1;
    this.#fullSyncAtMs = undefined;
    this.#settled.clear();
    this.#wake.notify();
  }

  /** Resolves when an allocation's pending deregistrations were accepted or rejected. */
  async untilRemoved(allocId: string, signal: AbortSignal): Promise<void> {
    const open = (): boolean => [...this.#removals.values()].some((each) => each.allocId === allocId);
    while (open()) await this.#progress.next(signal);
  }

  async #loop(signal: AbortSignal): Promise<void> {
    const { clock, random, log, registered } = this.#deps;
    let failures = 0;
    while (!signal.aborted) {
      if (!this.#hasWork()) {
        await this.#rest(signal);
        continue;
      }
      await registered(signal);
      try {
        await this.#flush(signal);
        failures = 0;
      } catch (error) {
        if (signal.aborted) throw error;
        log.warn('failed to sync services with the servers', { error: AppError.from(error).message });
        failures += 1;
        await clock.sleep(jitteredMs(retryBackoffMs(retryMs.sync, failures), random), signal);
      }
    }
  }

  /** Waits until there is a change or a full resync is due. */
  async #rest(signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#deps;
    if (this.#wanted.size === 0) return await this.#wake.next(signal);
    this.#fullSyncAtMs ??= clock.monotonicMs() + jitteredMs(fullSyncIntervalMs, random);
    const leftMs = this.#fullSyncAtMs - clock.monotonicMs();
    if (leftMs <= 0) return this.repeat();
    const end = new AbortController();
    const either = AbortSignal.any([signal, end.signal]);
    try {
      await Promise.race([this.#wake.next(either), clock.sleep(leftMs, either).then(() => this.repeat())]);
    } finally {
      end.abort();
    }
  }

  #hasWork(): boolean {
    return this.#removals.size > 0 || this.#news().length > 0;
  }

  #news(): { readonly service: ServiceRegistration; readonly text: string }[] {
    return [...this.#wanted.values()]
      .map((service) => withAttachedChecks(service, this.#attached))
      .map((service) => ({ service, text: JSON.stringify(service) }))
      .filter(({ service, text }) => this.#settled.get(service.ID) !== text);
  }

  /**
   * Sends removals first, since a stopping task may be waiting for them. Only a renamed service is registered under its
   * new ID before the old one is removed, so that it is never absent.
   */
  async #flush(signal: AbortSignal): Promise<void> {
    await this.#sendRemovals(signal);
    await this.#sendNews(signal);
  }

  async #sendRemovals(signal: AbortSignal): Promise<void> {
    for (const [id, removal] of [...this.#removals]) {
      if (removal.replacedBy.some((next) => this.#wanted.has(next) && !this.#settled.has(next))) continue;
      await this.#remove(id, removal, signal);
      this.#settled.delete(id);
      if (this.#removals.get(id) === removal) this.#removals.delete(id);
      this.#progress.notify();
    }
  }

  async #sendNews(signal: AbortSignal): Promise<void> {
    const round = this.#round;
    const batch = firstCall(this.#news());
    if (batch.length === 0) return;
    const services = batch.map(({ service }) => service);
    if (!(await this.#upsert(services, signal)))
      // Send them one by one, so that a rejected one does not block the others.
      for (const service of services) await this.#upsert([service], signal);
    // A full resync may have been requested during the call.
    if (round === this.#round) for (const { service, text } of batch) this.#settled.set(service.ID, text);
  }

  /** Sends registrations. Returns false if a batch was rejected, and throws on failures that are worth a retry. */
  async #upsert(services: readonly ServiceRegistration[], signal: AbortSignal): Promise<boolean> {
    try {
      await this.#deps.rpc.call(
        ServiceRegistration_Upsert,
        make(ServiceRegistration_Upsert.request, { Services: services, ...this.#write() }),
        { signal, timeoutMs: callTimeoutMs, failoverAfterMs: reportTimeoutMs },
      );
      return true;
    } catch (error) {
      const failure = AppError.from(error);
      if (signal.aborted || !isRejection(failure)) throw error;
      if (services.length === 1)
        this.#deps.log.error('the servers rejected a service', {
          service: services[0]?.ID,
          error: failure.message,
        });
      return services.length === 1;
    }
  }

  async #remove(ID: string, { namespace }: Removal, signal: AbortSignal): Promise<void> {
    try {
      await this.#deps.rpc.call(
        ServiceRegistration_DeleteByID,
        make(ServiceRegistration_DeleteByID.request, { ID, ...this.#write(), Namespace: namespace }),
        { signal, timeoutMs: callTimeoutMs, failoverAfterMs: reportTimeoutMs },
      );
    } catch (error) {
      const failure = AppError.from(error);
      // The servers remove the services of finished allocations themselves.
      if (hasReason(failure, 'service-not-found') && !signal.aborted) return;
      // The servers do not know this node's secret until it has registered again, so that denial is retried.
      if (signal.aborted || !isRejection(failure) || hasReason(failure, 'token-not-found')) throw error;
      this.#deps.log.error('the servers rejected the removal of a service', {
        service: ID,
        error: failure.message,
      });
    }
  }

  #write(): { readonly Region: string; readonly AuthToken: string } {
    return { Region: this.#options.region, AuthToken: this.#options.secretId };
  }
}

function firstCall<T extends { readonly text: string }>(news: readonly T[]): readonly T[] {
  let length = 0;
  const end = news.findIndex(({ text }, i) => {
    length += text.length;
    return i > 0 && (i === maxRegistrationsPerCall || length > maxCallLength);
  });
  return end < 0 ? news : news.slice(0, end);
}

/** Whether an error is permanent, so that a retry would fail too. */
function isRejection(error: AppError): boolean {
  if (hasReason(error, 'unencodable', 'write-too-large')) return true;
  return error.code === 'invalid' || error.code === 'denied' || error.code === 'conflict';
}
