// SPDX-License-Identifier: MPL-2.0
// ServiceRegistration.*: native service discovery.

import { createHash } from 'node:crypto';
import {
  Alloc_GetServiceRegistrations,
  Job_GetServiceRegistrations,
  ServiceRegistration,
  ServiceRegistration_DeleteByID,
  ServiceRegistration_DeleteByNodeID,
  ServiceRegistration_GetService,
  ServiceRegistration_List,
  ServiceRegistration_Upsert,
} from '@serai/api';
import { AppError } from '#base';
import { equalObjects, namespaceIdToken, paginate, serviceSizeProblem } from '#model';
import {
  deleteServiceRegistration,
  deleteServicesOfNode,
  jobKey,
  type StateReader,
  type StateSnapshot,
  serviceKey,
} from '#state';
import type { CoreContext } from '../core/context.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { namespaceOf, query, ReplyCache } from '../core/query.ts';
import { stampFor } from '../core/stamp.ts';
import { registerAndContinueUpdates } from '../evals/recovered-instances.ts';
import { serviceHealthTables, serviceInstances, withServiceHealth } from './service-instances.ts';
import { declaredServices, providerFilter, serviceListStubs } from './service-list.ts';

/** Maximum number of service registrations in one call. */
export const maxRegistrationsPerCall = 1_000;
/** Maximum length of a service registration's ID, name or address, in characters. */
export const maxServiceTextLength = 1_024;

/** Validates a client's service registrations and returns them. @throws AppError naming the invalid one */
export function checkRegistrations(services: readonly ServiceRegistration[]): readonly ServiceRegistration[] {
  if (services.length === 0) throw new AppError('invalid', 'missing service registrations');
  if (services.length > maxRegistrationsPerCall)
    throw new AppError(
      'limit',
      `too many service registrations in one request: ${services.length} (the limit is ${maxRegistrationsPerCall})`,
    );
  for (const service of services) checkRegistration(service);
  return services;
}

function checkRegistration(service: ServiceRegistration): void {
  const refuse = (why: string): never => {
    throw new AppError(
      'invalid',
      `service registration ${JSON.stringify(service.ID.slice(0, maxServiceTextLength))}: ${why}`,
    );
  };
  for (const field of ['ID', 'ServiceName', 'Namespace', 'NodeID', 'JobID', 'AllocID'] as const)
    if (service[field] === '') refuse(`missing ${field}`);
  const texts = [service.ID, service.ServiceName, service.Address];
  if (texts.some((text) => text.length > maxServiceTextLength || text.includes('\0')))
    refuse(`id, name and address must have at most ${maxServiceTextLength} characters and no NUL`);
  const tooLarge = serviceSizeProblem(service);
  if (tooLarge !== undefined) refuse(tooLarge);
  if (service.Port < 0 || service.Port > 65_535) refuse(`port ${service.Port} is out of range 0 to 65535`);
}

// The `choose=<n>|<key>` parameter selects a stable subset of a service's instances. With rendezvous hashing, adding or
// removing an instance only affects the keys that select it.

/** A parsed `choose` parameter: how many service instances to select, and the hash key. */
interface InstanceChoice {
  readonly count: number;
  readonly key: string;
}

/** Maximum length of the `choose` parameter, in characters. */
const maxChoiceLength = 1_024;

/**
 * Parses the `choose` parameter of a service lookup, which selects a stable subset of instances. Returns undefined if
 * it is empty.
 * @throws AppError unless it is `<number>|<key>`
 */
export function parseChoice(text: string): InstanceChoice | undefined {
  if (text === '') return undefined;
  const match = text.length > maxChoiceLength ? null : /^(\d{1,9})\|(.+)$/s.exec(text);
  const count = Number(match?.[1] ?? 0);
  if (!match || count < 1)
    throw new AppError('invalid', 'malformed choose parameter, must be in the form "<number>|<key>"');
  return { count, key: match[2] ?? '' };
}

/** Selects `count` service instances by rendezvous hashing with `key`. */
export function chooseInstances(
  services: readonly ServiceRegistration[],
  { count, key }: InstanceChoice,
): ServiceRegistration[] {
  const ranked = services.map((service) => ({ service, rank: rankOf(service, key) }));
  ranked.sort((a, b) => (a.rank < b.rank ? -1 : 1));
  return ranked.slice(0, count).map(({ service }) => service);
}

/** The same hash as Nomad's, so that templates keep their instances when a cluster is imported. It protects nothing. */
function rankOf(
  { Port, AllocID, ID, Namespace, Address, ServiceName, Tags }: ServiceRegistration,
  key: string,
): string {
  const port = Buffer.alloc(8);
  port.writeBigInt64BE(BigInt(Port));
  const text = [AllocID, ID, Namespace, Address, ServiceName, ...(Tags ?? []), key].join('');
  return createHash('md5').update(port).update(text).digest('hex');
}

/** Returns the RPC endpoints that register, deregister and look up services. */
export function serviceEndpoints(context: CoreContext): readonly Endpoint[] {
  return [...serviceWrites(context), ...serviceReads(context), ...servicesOfObjects(context)];
}

function serviceWrites(context: CoreContext): readonly Endpoint[] {
  return [
    endpoint(ServiceRegistration_Upsert, (args) => upsert(context, args)),
    endpoint(ServiceRegistration_DeleteByID, async (args, { guard }) => {
      if (args.ID === '') throw new AppError('invalid', 'missing service registration ID');
      const { index } = await context.writes.write('deregister service', (tx) => {
        if (!guard.ifVisible(tx.serviceRegistration(args.ID)))
          throw new AppError('not-found', 'service registration not found');
        deleteServiceRegistration(tx, { namespace: namespaceOf(args), id: args.ID });
      });
      return { Index: index };
    }),
    endpoint(ServiceRegistration_DeleteByNodeID, async (args) => {
      if (args.NodeID === '') throw new AppError('invalid', 'missing node ID');
      const { index } = await context.writes.write('deregister services of node', (tx) =>
        deleteServicesOfNode(tx, args.NodeID),
      );
      return { Index: index };
    }),
  ];
}

async function upsert(
  context: CoreContext,
  args: Args<typeof ServiceRegistration_Upsert>,
): Promise<Reply<typeof ServiceRegistration_Upsert>> {
  const services = checkRegistrations(args.Services ?? []);
  const snapshot = context.store.snapshot();
  for (const service of services) checkOwner(snapshot, service);
  // A reconnecting client resends everything, and what is unchanged must not cost a write.
  if (services.every((service) => isKnown(snapshot, service))) return { Index: snapshot.index };
  const stamp = stampFor(context);
  const { index } = await context.writes.write('register services', (tx) =>
    registerAndContinueUpdates(tx, services, stamp()),
  );
  return { Index: index };
}

/** Checks that the registration's node, job and namespace match its allocation. */
function checkOwner(state: StateReader, service: ServiceRegistration): void {
  const alloc = state.alloc(service.AllocID);
  if (!alloc) return;
  const own =
    alloc.NodeID === service.NodeID && alloc.Namespace === service.Namespace && alloc.JobID === service.JobID;
  if (!own)
    throw new AppError(
      'denied',
      `service ${JSON.stringify(service.ID)} does not belong to allocation "${alloc.ID}"`,
      {
        status: 500,
      },
    );
}

const indexFields: ReadonlySet<string> = new Set(['CreateIndex', 'ModifyIndex']);

function isKnown(state: StateReader, service: ServiceRegistration): boolean {
  const known = state.serviceRegistration(service.ID);
  const { Checks: checks, ...registration } = service;
  const isSame = known !== undefined && equalObjects(known, registration, indexFields);
  return isSame && equalObjects(state.get('serviceChecks', service.ID)?.Checks ?? [], checks ?? []);
}

function indexOf(snapshot: StateSnapshot, withHealth: boolean | undefined): number {
  return withHealth ? snapshot.tableIndex(...serviceHealthTables) : snapshot.tableIndex('services');
}

function serviceReads(context: CoreContext): readonly Endpoint[] {
  const caches = {
    plain: new ReplyCache(['services']),
    health: new ReplyCache(serviceHealthTables),
    declared: new ReplyCache([...serviceHealthTables, 'jobs']),
  };
  return [
    endpoint(ServiceRegistration_List, (args, rpc) => {
      const isWanted = providerFilter(args.Provider);
      return query(context, { args, rpc }, (snapshot, watch) => {
        if (args.Namespace === '*') watch.table('services');
        else watch.index('services', 'namespace', namespaceOf(args));
        if (args.Health) watch.table('serviceChecks', 'catalogChecks', 'nodes');
        if (args.Declared) watch.table('jobs');
        const { guard } = rpc;
        const include = guard.listFilter();
        const cache = args.Declared ? caches.declared : args.Health ? caches.health : caches.plain;
        const value = cache.get(snapshot, `${args.Provider ?? ''}/${args.Health}/${guard.cacheKey}`, () => {
          const all =
            args.Namespace === '*' ? snapshot.services() : snapshot.servicesInNamespace(namespaceOf(args));
          const found = [...all].filter((service) => include(service) && isWanted(service));
          const shown = args.Health ? found.map((each) => withServiceHealth(snapshot, each)) : found;
          const jobs = args.Declared ? [...snapshot.list('jobs')] : [];
          const declared = jobs.filter(include).flatMap(declaredServices);
          return { Services: serviceListStubs(shown, declared.filter(isWanted)) };
        });
        return {
          index: Math.max(indexOf(snapshot, args.Health), args.Declared ? snapshot.tableIndex('jobs') : 0),
          value,
        };
      });
    }),
    endpoint(ServiceRegistration_GetService, (args, rpc) => {
      if (args.ServiceName === '') throw new AppError('invalid', 'missing service name');
      const choice = parseChoice(args.Choose);
      const isWanted = providerFilter(args.Provider);
      const withHealth = args.Health || args.Passing;
      return query(context, { args, rpc }, (snapshot, watch) => {
        const namespace = namespaceOf(args);
        const name = args.ServiceName;
        watch.index('services', 'name', serviceKey(namespace, name));
        const all = withHealth
          ? serviceInstances(snapshot, { namespace, name }, watch)
          : snapshot.servicesByName(namespace, name);
        const found = all.filter((each) => isWanted(each) && (!args.Passing || each.Status === 'passing'));
        const page = paginate<ServiceRegistration>(found, {
          perPage: args.PerPage,
          nextToken: args.NextToken,
          filter: args.Filter,
          schema: ServiceRegistration,
          reverse: args.Reverse,
          tokenizer: namespaceIdToken,
        });
        const Services = choice ? chooseInstances(page.items, choice) : page.items;
        return { index: indexOf(snapshot, withHealth), value: { Services, NextToken: page.nextToken } };
      });
    }),
  ];
}

function servicesOfObjects(context: CoreContext): readonly Endpoint[] {
  return [
    endpoint(Alloc_GetServiceRegistrations, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.index('services', 'alloc', args.AllocID).row('allocs', args.AllocID);
        const known = rpc.guard.ifVisible(snapshot.alloc(args.AllocID)) !== undefined;
        return {
          index: snapshot.tableIndex('services'),
          value: { Services: known ? snapshot.servicesByAlloc(args.AllocID).filter(providerFilter()) : null },
        };
      }),
    ),
    endpoint(Job_GetServiceRegistrations, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        const namespace = namespaceOf(args);
        const key = jobKey(namespace, args.JobID);
        watch.index('services', 'job', key).row('jobs', key);
        const known = snapshot.job(namespace, args.JobID) !== undefined;
        const found = snapshot.servicesByJob(namespace, args.JobID).filter(providerFilter(args.Provider));
        const shown = args.Health ? found.map((each) => withServiceHealth(snapshot, each, watch)) : found;
        return { index: indexOf(snapshot, args.Health), value: { Services: known ? shown : null } };
      }),
    ),
  ];
}
