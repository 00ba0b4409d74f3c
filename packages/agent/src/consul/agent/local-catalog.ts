// SPDX-License-Identifier: MPL-2.0
// The services and checks registered with this agent. It stores them, runs the checks and syncs them to the servers.

import type { CatalogCheck, CatalogService } from '@serai/api';
import { AppError, type Startable, TaskSet } from '#base';
import type { CheckOutcome } from '#checks';
import {
  type CheckRules,
  checkRow,
  kindOf,
  namedChecks,
  serviceOf,
  validateCheck,
  validateService,
} from '../catalog/input/check-rules.ts';
import type { ConfiguredRegistrations } from '../catalog/input/configured-registrations.ts';
import type { CheckDefinition, ServiceDefinition } from '../catalog/input/definitions.ts';
import { validateWeightsAndMeta } from '../catalog/input/service-limits.ts';
import { type AgentIdentity, CatalogSync, type CatalogSyncDependencies } from './catalog-sync.ts';
import { type RunnerDependencies, runCheck } from './check-runner.ts';
import { type JobServiceSource, JobServices } from './job-services.ts';
import {
  idOf,
  isMaintenanceId,
  type LocalCheck,
  type LocalService,
  maintenanceCheck,
  maintenanceId,
  worstOf,
} from './local-check.ts';
import { LocalStore } from './local-store.ts';

/** Milliseconds that a registration waits to be synced, so that an immediate lookup finds the service. */
const syncWaitMs = 1_000;
/**
 * Interval in milliseconds at which an agent looks for Consul services to deregister because they have been critical
 * for longer than `DeregisterCriticalServiceAfter`.
 */
export const reapMs = 30_000;
/** Shortest `DeregisterCriticalServiceAfter`, in milliseconds. */
export const minReapAfterMs = 60_000;
/** Matches names that are valid as a DNS label. */
const dnsLabel = /^[A-Za-z0-9-]{1,63}$/;
/**
 * Maximum number of services, and separately of checks, registered with one agent. Further registrations are rejected.
 */
export const maxLocalItems = 20_000;

/**
 * Settings for the Consul services and checks registered with this agent: its node identity, the file that persists
 * them, and whether script checks are allowed.
 */
export interface LocalCatalogOptions extends AgentIdentity {
  /** The file that persists registrations across restarts, if any. */
  readonly path?: string | undefined;
  /** Whether script checks may be registered through the API. */
  readonly scripts: boolean;
  /** Whether configuration files may define script checks even if `scripts` is false. */
  readonly localScripts?: boolean;
}

/** What an agent needs to run the health checks of its registered Consul services and to sync both to the servers. */
export type LocalCatalogDependencies = CatalogSyncDependencies &
  RunnerDependencies & { readonly jobs?: JobServiceSource | undefined };

const ttlExpired: CheckOutcome = { status: 'critical', output: 'TTL expired' };

/**
 * The Consul services and health checks registered with this agent. It persists them, runs the checks and syncs both to
 * the servers.
 */
export class LocalCatalog implements Startable {
  readonly options: LocalCatalogOptions;
  /** The services of this node's jobs. They are listed with the others, but the client registers them. */
  readonly jobs: JobServices;
  readonly #deps: LocalCatalogDependencies;
  readonly #store: LocalStore | undefined;
  readonly #sync: CatalogSync;
  readonly #work: TaskSet;
  readonly #services = new Map<string, LocalService>();
  readonly #checks = new Map<string, LocalCheck>();
  readonly #watchers = new Set<() => void>();
  #reaping: { cancel(): void } | undefined;
  /** The keys (`service/<id>`, `check/<id>`) of registrations from configuration files. */
  #configured: ReadonlySet<string> = new Set();

  constructor(options: LocalCatalogOptions, dependencies: LocalCatalogDependencies) {
    this.options = options;
    this.#deps = dependencies;
    this.jobs = new JobServices(options.node, dependencies.jobs);
    this.#store = options.path === undefined ? undefined : new LocalStore(options.path);
    this.#work = new TaskSet(dependencies.log);
    const items = {
      services: () =>
        [...this.#services.values()].map(({ service, definition }) => ({ service, token: definition.Token })),
      checks: () =>
        [...this.#checks.values()].map(({ check, definition }) => ({ check, token: definition.Token })),
    };
    this.#sync = new CatalogSync(options, items, dependencies);
  }

  async start(): Promise<void> {
    const stored = await this.#store?.read();
    this.#configured = new Set(stored?.configured);
    for (const definition of stored?.services ?? []) this.#putService(definition);
    for (const { definition, status, output, expiresAtMs } of stored?.checks ?? []) {
      this.#putCheck(definition);
      const local = this.#checks.get(idOf(definition));
      if (!local) continue;
      local.expiresAtMs = expiresAtMs ?? local.expiresAtMs;
      const isExpired = expiresAtMs !== undefined && expiresAtMs <= this.#deps.clock.nowMs();
      this.#take(local.check.CheckID, isExpired ? ttlExpired : { status: worstOf([status]), output });
    }
    this.jobs.follow((gone) => this.#jobsChanged(gone));
    this.#sync.start(stored?.removed ?? []);
    this.#reaping = this.#deps.clock.every(reapMs, () => this.#reap(), { unref: true });
  }

  async stop(): Promise<void> {
    this.#reaping?.cancel();
    await this.#work.stop();
    await this.#sync.stop();
    await this.#save();
  }

  services(): CatalogService[] {
    return [...[...this.#services.values()].map(({ service }) => service), ...this.jobs.services()];
  }

  service(id: string): CatalogService | undefined {
    return this.#services.get(id)?.service ?? this.jobs.service(id);
  }

  checks(): CatalogCheck[] {
    return [...this.#ownChecks(), ...this.jobs.checks()];
  }

  #ownChecks(): CatalogCheck[] {
    return [...this.#checks.values()].map(({ check }) => check);
  }

  check(id: string): CatalogCheck | undefined {
    return this.#checks.get(id)?.check ?? this.jobs.check(id);
  }

  /** Resolves at the next change, after `maxMs`, or when aborted. */
  async nextChange(maxMs: number, signal: AbortSignal): Promise<void> {
    await new Promise<void>((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.#watchers.delete(end);
        signal.removeEventListener('abort', end);
        resolve();
      };
      const timer = this.#deps.clock.after(maxMs, end, { unref: true });
      this.#watchers.add(end);
      signal.addEventListener('abort', end, { once: true });
    });
  }

  /** Registers the services and checks from the configuration, and deregisters those removed from it. */
  async configure({ services, checks }: ConfiguredRegistrations): Promise<void> {
    const ofServices = services.flatMap((service) => {
      const id = service.ID || service.Name;
      return [`service/${id}`, ...namedChecks(service, id).map((check) => `check/${idOf(check)}`)];
    });
    const wanted = new Set([...ofServices, ...checks.map((check) => `check/${idOf(check)}`)]);
    for (const key of this.#configured) {
      const id = key.slice(key.indexOf('/') + 1);
      if (wanted.has(key)) continue;
      if (key.startsWith('check/') && this.#checks.has(id)) this.#dropCheck(id);
      else if (key.startsWith('service/') && this.#services.has(id)) this.#dropService(id);
    }
    this.#configured = wanted;
    const rules = { scripts: this.#mayRunOwn };
    for (const service of services) this.#try(service.Name, () => this.#addService(service, false, rules));
    for (const check of checks) this.#try(check.Name, () => this.#addCheck(check, rules));
    this.#wake();
    await this.#save();
  }

  #try(name: string, register: () => void): void {
    try {
      register();
    } catch (error) {
      const reason = AppError.from(error).message;
      this.#deps.log.error('failed to register a service or check from the configuration', { name, reason });
    }
  }

  /** @throws AppError if the definition is invalid */
  async registerService(
    definition: ServiceDefinition,
    { replaceChecks = false }: { readonly replaceChecks?: boolean } = {},
  ): Promise<void> {
    validateWeightsAndMeta(definition);
    this.#sync.registered(this.#addService(definition, replaceChecks));
    await this.#changed();
  }

  get #mayRunOwn(): boolean {
    return this.options.scripts || this.options.localScripts === true;
  }

  #addService(
    definition: ServiceDefinition,
    replaceChecks: boolean,
    rules: CheckRules = this.options,
  ): CatalogService {
    validateService(definition, rules);
    this.jobs.requireNotOfJob('service', definition.ID || definition.Name);
    const named = namedChecks(definition, definition.ID || definition.Name);
    for (const check of named) this.#requireFreeCheckId(check);
    requireRoom('services', this.#services, [definition.ID || definition.Name]);
    requireRoom('checks', this.#checks, named.map(idOf));
    const service = this.#putService(definition);
    const { ID: id, Service, Tags } = service;
    const hidden = [Service, ...(Tags ?? [])].filter((name) => !dnsLabel.test(name));
    if (hidden.length > 0)
      this.#deps.log.warn(
        'service or tag is not discoverable through DNS: use only letters, digits and dashes',
        { service: id, names: hidden.join(' ') },
      );
    const wanted = new Set(named.map(idOf));
    if (replaceChecks)
      for (const { CheckID, ServiceID } of this.#ownChecks())
        if (ServiceID === id && !wanted.has(CheckID)) this.#dropCheck(CheckID);
    for (const check of named) this.#putCheck({ ...check, Token: check.Token || definition.Token });
    return service;
  }

  /** @throws AppError `not-found` */
  async deregisterService(id: string): Promise<void> {
    this.jobs.requireNotOfJob('service', id);
    if (!this.#services.has(id))
      throw new AppError(
        'not-found',
        `Unknown service ID ${JSON.stringify(id)}. Ensure that the service ID is passed, not the service name.`,
      );
    this.#dropService(id);
    await this.#changed();
  }

  /** @throws AppError if the definition is invalid */
  async registerCheck(definition: CheckDefinition): Promise<void> {
    this.#addCheck(definition);
    await this.#changed();
  }

  #addCheck(definition: CheckDefinition, rules: CheckRules = this.options): void {
    if (definition.Name === '') throw new AppError('invalid', 'Missing check name');
    validateCheck(definition, rules);
    this.#requireFreeCheckId(definition);
    this.jobs.requireNotOfJob('service', definition.ServiceID);
    if (definition.ServiceID !== '' && !this.#services.has(definition.ServiceID))
      throw new AppError('not-found', `ServiceID ${JSON.stringify(definition.ServiceID)} does not exist`);
    requireRoom('checks', this.#checks, [idOf(definition)]);
    this.#putCheck(definition);
  }

  /** @throws AppError `not-found` */
  async deregisterCheck(id: string): Promise<void> {
    this.#requireCheck(id);
    this.#dropCheck(id);
    await this.#changed();
  }

  /** A new check must not replace a job's check, or the maintenance mode of a job's service. */
  #requireFreeCheckId(definition: CheckDefinition): void {
    this.jobs.requireNotOfJob('service', this.check(idOf(definition))?.ServiceID ?? '');
  }

  #requireCheck(id: string): LocalCheck {
    this.jobs.requireNotOfJob('check', id);
    const local = this.#checks.get(id);
    if (local) return local;
    throw new AppError(
      'not-found',
      `Unknown check ID ${JSON.stringify(id)}. Ensure that the check ID is passed, not the check name.`,
    );
  }

  /** Updates the status of a TTL check. @throws AppError if it is unknown or not a TTL check */
  async report(id: string, found: CheckOutcome): Promise<void> {
    const local = this.#requireCheck(id);
    if (kindOf(local.definition) !== 'ttl' || local.check.Type !== 'ttl')
      throw new AppError('invalid', `CheckID ${JSON.stringify(id)} does not have associated TTL`, {
        status: 500,
      });
    local.expiresAtMs = this.#expiryOf(local.definition);
    this.#expect(local);
    this.#take(id, found);
    await this.#changed();
  }

  /** Turns maintenance mode, a critical check, on or off for a service or else the node. @throws AppError `not-found` */
  async maintain(on: boolean, of: { readonly service?: string; readonly reason?: string }): Promise<void> {
    const service = of.service === undefined ? undefined : this.service(of.service);
    if (of.service !== undefined && !service)
      throw new AppError('not-found', `No service registered with ID ${JSON.stringify(of.service)}`);
    const id = maintenanceId(service?.ID);
    if (!on) {
      if (this.#checks.has(id)) this.#dropCheck(id);
    } else if (!this.#checks.has(id)) this.#putCheck(maintenanceCheck(service?.ID, of.reason));
    await this.#changed();
  }

  #putService(definition: ServiceDefinition): CatalogService {
    const service = serviceOf(definition);
    this.#services.set(service.ID, { definition, service });
    this.#sync.changed('service', service.ID);
    // Checks that stay show its new name and tags.
    for (const local of this.#checks.values())
      if (local.check.ServiceID === service.ID)
        local.check = { ...local.check, ServiceName: service.Service, ServiceTags: service.Tags };
    return service;
  }

  #putCheck(definition: CheckDefinition): void {
    const id = idOf(definition);
    const known = this.#checks.get(id);
    known?.stop();
    const service = this.service(definition.ServiceID);
    const isMaintenance = isMaintenanceId(id);
    const row = checkRow(definition, { node: this.options.node, service });
    const fresh = isMaintenance ? { ...row, Type: 'maintenance' } : row;
    // The previous result stands until the check runs again.
    const check = known ? { ...fresh, Status: known.check.Status, Output: known.check.Output } : fresh;
    const expiresAtMs = check.Type === 'ttl' ? (known?.expiresAtMs ?? this.#expiryOf(definition)) : undefined;
    const local: LocalCheck = { definition, check, criticalSinceMs: undefined, expiresAtMs, stop: () => {} };
    this.#checks.set(id, local);
    if (check.Status === 'critical') local.criticalSinceMs = this.#deps.clock.monotonicMs();
    if (!isMaintenance) this.#begin(local);
    this.#publish(check);
  }

  /** Sends a changed check to the servers: with its job's registration, or else through the catalog's own sync. */
  #publish({ CheckID, ServiceID: id }: CatalogCheck): void {
    if (!this.#isOfJob(id)) this.#sync.changed('check', CheckID);
    else
      this.jobs.attach(
        id,
        this.#ownChecks().filter(({ ServiceID }) => ServiceID === id),
      );
  }

  #isOfJob(serviceId: string): boolean {
    return this.jobs.isJobServiceId(serviceId) && !this.#services.has(serviceId);
  }

  /** Removes the checks that were added to services of jobs that are gone. */
  #jobsChanged(gone: readonly string[]): void {
    this.#wake();
    if (gone.length === 0) return;
    for (const { CheckID, ServiceID } of this.#ownChecks())
      if (gone.includes(ServiceID)) this.#dropCheck(CheckID);
    this.#work.run('save', () => this.#save());
  }

  #begin(local: LocalCheck): void {
    const { definition } = local;
    const kind = kindOf(definition);
    if (kind === 'ttl') {
      this.#expect(local);
      return;
    }
    if (kind === 'alias') {
      this.#followAlias(local);
      return;
    }
    const end = new AbortController();
    local.stop = () => end.abort();
    // A persisted API check may date from when script checks were still enabled.
    const isOwn = this.#configured.has(`check/${idOf(definition)}`);
    const { runProgram, ...rest } = this.#deps;
    const dependencies = this.options.scripts || (isOwn && this.#mayRunOwn) ? { ...rest, runProgram } : rest;
    this.#work.run(`check ${definition.Name}`, async (signal) => {
      const either = AbortSignal.any([signal, end.signal]);
      await runCheck(definition, dependencies, either, (found) => this.#take(idOf(definition), found)).catch(
        (error: unknown) => {
          if (!either.aborted) throw error;
        },
      );
    });
  }

  #expiryOf({ TTL }: CheckDefinition): number {
    return Math.ceil(this.#deps.clock.nowMs() + TTL / 1e6);
  }

  /** Restarts a TTL check's timer, which marks it critical on expiry. */
  #expect(local: LocalCheck): void {
    const { TTL } = local.definition;
    local.stop();
    const timer = this.#deps.clock.after(TTL / 1e6, () => this.#take(local.check.CheckID, ttlExpired), {
      unref: true,
    });
    local.stop = () => timer.cancel();
  }

  #followAlias(local: LocalCheck): void {
    const { AliasService: service } = local.definition;
    const look = (): void => {
      const of = this.checks().filter(({ ServiceID }) => ServiceID === service);
      const status = worstOf(of.map(({ Status }) => Status));
      const output = status === 'passing' ? 'All checks passing.' : `Aliased check is ${status}.`;
      this.#take(local.check.CheckID, { status, output });
    };
    const timer = this.#deps.clock.every(1_000, look, { unref: true });
    local.stop = () => timer.cancel();
  }

  #take(id: string, { status, output }: CheckOutcome): void {
    const local = this.#checks.get(id);
    if (!local) return;
    const isChanged = local.check.Status !== status;
    local.check = { ...local.check, Status: status, Output: output };
    if (status !== 'critical') local.criticalSinceMs = undefined;
    else local.criticalSinceMs ??= this.#deps.clock.monotonicMs();
    // A change of output alone waits for the next full sync.
    if (isChanged) this.#publish(local.check);
  }

  #dropService(id: string): void {
    const token = this.#services.get(id)?.definition.Token ?? '';
    this.#services.delete(id);
    for (const { CheckID, ServiceID } of this.#ownChecks())
      if (ServiceID === id) this.#dropCheck(CheckID, false);
    this.#sync.gone('service', id, token);
  }

  #dropCheck(id: string, tell = true): void {
    const local = this.#checks.get(id);
    local?.stop();
    this.#checks.delete(id);
    if (local && this.#isOfJob(local.check.ServiceID)) this.#publish(local.check);
    else if (tell) this.#sync.gone('check', id, local?.definition.Token ?? '');
  }

  #reap(): void {
    // Allocations may have ended while the agent was down.
    const served = this.#ownChecks().map(({ ServiceID }) => ServiceID);
    this.#jobsChanged(served.filter((id) => this.#isOfJob(id) && !this.jobs.has(id)));
    const nowMs = this.#deps.clock.monotonicMs();
    for (const { definition, check, criticalSinceMs } of [...this.#checks.values()]) {
      const after = definition.DeregisterCriticalServiceAfter / 1e6;
      if (after <= 0 || check.ServiceID === '' || criticalSinceMs === undefined) continue;
      if (nowMs - criticalSinceMs < Math.max(after, minReapAfterMs) || !this.#services.has(check.ServiceID))
        continue;
      this.#deps.log.info('a service was critical for too long and is deregistered', {
        service: check.ServiceID,
      });
      this.#work.run('deregister', () => this.deregisterService(check.ServiceID));
    }
  }

  #wake(): void {
    for (const wake of [...this.#watchers]) wake();
  }

  async #changed(): Promise<void> {
    this.#wake();
    await this.#save();
    await this.#sync.settled(syncWaitMs);
  }

  async #save(): Promise<void> {
    await this.#store?.write({
      services: [...this.#services.values()].map(({ definition }) => definition),
      checks: [...this.#checks.values()].map(({ definition, check, expiresAtMs }) => ({
        definition,
        expiresAtMs,
        status: check.Status,
        output: check.Output,
      })),
      removed: this.#sync.removed,
      configured: [...this.#configured],
    });
  }
}

function requireRoom(what: string, known: ReadonlyMap<string, unknown>, ids: readonly string[]): void {
  if (known.size + ids.filter((id) => !known.has(id)).length > maxLocalItems)
    throw new AppError('limit', `an agent keeps at most ${maxLocalItems} ${what}`);
}
