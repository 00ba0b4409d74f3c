// SPDX-License-Identifier: MPL-2.0
// Syncs this node's services to the local Consul agent. They are registered while their tasks run and removed
// afterwards, including those that an earlier agent process left behind.

import { AppError, type Backoff, backoffMs, type Clock, type Logger, Notifier, TaskSet } from '#base';
import type { CheckOutcome } from '#checks';
import { consulServiceIdentityPrefix } from '#model';
import type { PlannedCheck } from '../checks/planned-check.ts';
import type { ConsulRegistry } from '../services/alloc-services.ts';
import type { PlannedService } from '../services/service-plan.ts';
import type { ConsulAgent } from './consul-agent.ts';
import type { ConsulLogins, ConsulWorkload } from './consul-logins.ts';
import {
  type ConsulRegistration,
  checkIdOf,
  consulRegistration,
  consulServicePrefix,
} from './registration.ts';

/** Interval in milliseconds between full reconciliations with Consul. */
const compareMs = 30_000;
/** Time in milliseconds after startup during which unknown services are kept, since their allocations may still be restored. */
const probationMs = 60_000;
/** Time in milliseconds for which the check results from Consul are cached. */
const checksAgeMs = 1_000;
const retryBackoff: Backoff = { minMs: 1_000, maxMs: 30_000 };

interface KnownCheck {
  readonly Status: string;
  readonly Output: string;
}

/** The workload behind a service, and the state of its login. */
interface Owner {
  readonly workload: ConsulWorkload;
  /** Adds a task event about the service. */
  readonly emit: (text: string) => void;
  /** Absent while the service may not be registered. An undefined token stands for the agent's. */
  access?: { readonly token: string | undefined };
  /** The last login problem that was reported. */
  problem?: string;
}

/** Keeps this node's services registered with the local Consul agent. */
export class ConsulServices implements ConsulRegistry {
  readonly #consul: Pick<ConsulAgent, 'call' | 'send' | 'token'>;
  readonly #logins: Pick<ConsulLogins, 'login'>;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #work: TaskSet;
  readonly #wake = new Notifier();
  readonly #progress = new Notifier();
  /** The desired registrations, by allocation ID. */
  readonly #wanted = new Map<string, readonly ConsulRegistration[]>();
  /** The registration and token that were last sent to Consul, by service ID. */
  readonly #settled = new Map<string, string>();
  readonly #removals = new Map<string, string>();
  /** By service ID. */
  readonly #owners = new Map<string, Owner>();
  /** The JSON of rejected registrations, by service ID, so that a retry adds no second task event. */
  readonly #reported = new Map<string, string>();
  #startMs = 0;
  #checks: { readonly atMs: number; readonly all: Promise<Readonly<Record<string, KnownCheck>>> } | undefined;

  constructor(
    consul: Pick<ConsulAgent, 'call' | 'send' | 'token'>,
    dependencies: {
      readonly clock: Clock;
      readonly log: Logger;
      readonly logins: Pick<ConsulLogins, 'login'>;
    },
  ) {
    this.#consul = consul;
    this.#logins = dependencies.logins;
    this.#clock = dependencies.clock;
    this.#log = dependencies.log;
    this.#work = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    this.#startMs = this.#clock.monotonicMs();
    this.#work.run('consul sync', (signal) => this.#loop(signal));
  }
  async stop(): Promise<void> {
    await this.#work.stop();
  }

  /** Replaces an allocation's desired services. */
  set(
    allocId: string,
    services: readonly PlannedService[],
    onRejected?: Parameters<ConsulRegistry['set']>[2],
  ): void {
    const registrations = services.map(consulRegistration);
    const ids = new Set(registrations.map(({ ID }) => ID));
    for (const { ID } of this.#wanted.get(allocId) ?? []) {
      if (ids.has(ID)) continue;
      this.#removals.set(ID, allocId);
      this.#owners.delete(ID);
    }
    for (const { task, service, registration } of services) {
      const { ID, ServiceName: name } = registration;
      const given = service.Identity?.Name;
      const identity = given?.startsWith(consulServiceIdentityPrefix) ? given : undefined;
      const known = this.#owners.get(ID);
      if (known && known.workload.identity === identity) continue;
      const owner: Owner = {
        workload: { allocId, kind: 'service', name, identity },
        emit: (text) => onRejected?.(task, `Service "${name}" ${text}`),
      };
      this.#owners.set(ID, owner);
      this.#logIn(owner);
    }
    for (const ID of ids) this.#removals.delete(ID);
    if (registrations.length === 0) this.#wanted.delete(allocId);
    else this.#wanted.set(allocId, registrations);
    this.#wake.notify();
  }

  /** Resolves when an allocation's removed services are deregistered from Consul. */
  async untilRemoved(allocId: string, signal: AbortSignal): Promise<void> {
    while ([...this.#removals.values()].includes(allocId)) await this.#progress.next(signal);
  }

  /** Returns Consul's latest result for a check. */
  async outcome(check: PlannedCheck): Promise<CheckOutcome> {
    const nowMs = this.#clock.monotonicMs();
    if (!this.#checks || nowMs - this.#checks.atMs >= checksAgeMs) {
      const all = this.#consul.call('GET', 'agent/checks') as Promise<Readonly<Record<string, KnownCheck>>>;
      this.#checks = { atMs: nowMs, all };
    }
    const found = (await this.#checks.all)[checkIdOf(check)];
    if (!found) throw new AppError('not-found', 'the check is not registered in Consul yet');
    const status = found.Status === 'passing' || found.Status === 'warning' ? found.Status : 'critical';
    return { status, output: found.Output ?? '' };
  }

  /** Sends the result of a script check to Consul, which marks it critical if its TTL expires. */
  async report(check: PlannedCheck, { status, output }: CheckOutcome): Promise<void> {
    try {
      const path = `agent/check/update/${encodeURIComponent(checkIdOf(check))}`;
      await this.#consul.call('PUT', path, { Status: status, Output: output });
    } catch (error) {
      this.#log.debug('failed to send a check result to Consul', { error: AppError.from(error).message });
    }
  }

  async #loop(signal: AbortSignal): Promise<void> {
    let failures = 0;
    while (!signal.aborted) {
      try {
        await this.#compare();
        failures = 0;
        await this.#rest(compareMs, signal);
      } catch (error) {
        if (signal.aborted) return;
        this.#log.warn('failed to sync services with Consul', { error: AppError.from(error).message });
        await this.#clock.sleep(backoffMs(retryBackoff, failures++), signal);
      }
    }
  }

  /** Waits until there is a change to send, or for `ms`. */
  async #rest(ms: number, signal: AbortSignal): Promise<void> {
    if (this.#removals.size > 0 || this.#news().length > 0) return;
    await Notifier.anyWithin([this.#wake], ms, { clock: this.#clock, signal });
  }

  #news(): ConsulRegistration[] {
    const all = [...this.#wanted.values()].flat();
    return all.filter(
      (each) => this.#owners.get(each.ID)?.access && this.#settled.get(each.ID) !== this.#stateOf(each),
    );
  }

  #stateOf(registration: ConsulRegistration): string {
    const access = this.#owners.get(registration.ID)?.access;
    return JSON.stringify([registration, access && (access.token ?? this.#consul.token)]);
  }

  /** Obtains or verifies a service's token in the background, so that a slow login delays no other service. */
  #logIn(owner: Owner): void {
    this.#work.run('consul login', async () => {
      let problem = '';
      try {
        const { token, rejection } = await this.#logins.login(owner.workload);
        if (rejection) problem = `uses the agent's Consul token: ${rejection}`;
        const isNew = !owner.access || owner.access.token !== token;
        owner.access = { token };
        if (isNew) this.#wake.notify();
      } catch (error) {
        problem = `has no Consul token: ${AppError.from(error).message}`;
      }
      if (problem !== '' && problem !== owner.problem && !this.#work.signal.aborted) owner.emit(problem);
      owner.problem = problem;
    });
  }

  /** Registers a service. A rejection is reported but not thrown, so that it does not block the others. */
  async #register(registration: ConsulRegistration): Promise<void> {
    const owner = this.#owners.get(registration.ID);
    if (!owner?.access) return;
    try {
      const path = 'agent/service/register?replace-existing-checks=true';
      await this.#consul.send({ method: 'PUT', path, body: registration, token: owner.access.token });
    } catch (error) {
      const { code, message } = AppError.from(error);
      if (code !== 'invalid' && code !== 'denied') throw error;
      this.#log.error('Consul rejected a service', { service: registration.ID, error: message });
      const text = JSON.stringify(registration);
      if (this.#reported.get(registration.ID) !== text) owner.emit(`is not registered: ${message}`);
      this.#reported.set(registration.ID, text);
    }
  }

  async #compare(): Promise<void> {
    const there = (await this.#consul.call('GET', 'agent/services')) as Readonly<Record<string, object>>;
    for (const owner of this.#owners.values()) if (owner.workload.identity) this.#logIn(owner);
    const wanted = new Set([...this.#wanted.values()].flat().map(({ ID }) => ID));
    const isOver = this.#clock.monotonicMs() - this.#startMs >= probationMs;
    const left = Object.keys(there).filter((ID) => ID.startsWith(consulServicePrefix) && !wanted.has(ID));
    for (const ID of left) {
      if (!isOver && !this.#removals.has(ID) && !this.#settled.has(ID)) continue;
      await this.#consul.call('PUT', `agent/service/deregister/${encodeURIComponent(ID)}`);
      this.#settled.delete(ID);
    }
    for (const ID of [...this.#removals.keys()]) if (!wanted.has(ID)) this.#removals.delete(ID);
    for (const ID of this.#reported.keys()) if (!wanted.has(ID)) this.#reported.delete(ID);
    this.#progress.notify();
    // A service may have been deregistered in Consul by someone else.
    for (const ID of this.#settled.keys()) if (!Object.hasOwn(there, ID)) this.#settled.delete(ID);
    for (const registration of this.#news()) {
      const state = this.#stateOf(registration);
      await this.#register(registration);
      this.#settled.set(registration.ID, state);
    }
  }
}
