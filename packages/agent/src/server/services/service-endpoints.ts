// SPDX-License-Identifier: MPL-2.0
// ServiceRegistration.*: native service discovery.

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
import { equalObjects, namespaceIdToken, paginate } from '#model';
import {
  deleteServiceRegistration,
  deleteServicesOfNode,
  jobKey,
  type StateReader,
  type StateSnapshot,
  serviceKey,
  upsertServiceRegistrations,
} from '#state';
import type { CoreContext } from '../core/context.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { namespaceOf, query, ReplyCache } from '../core/query.ts';
import { chooseInstances, parseChoice } from './service-choice.ts';
import { checkRegistrations } from './service-input.ts';
import { serviceHealthTables, serviceInstances, withServiceHealth } from './service-instances.ts';
import { declaredServices, providerFilter, serviceListStubs } from './service-list.ts';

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
  const { index } = await context.writes.write('register services', (tx) =>
    upsertServiceRegistrations(tx, services),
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
        const [namespace, name] = [namespaceOf(args), args.ServiceName];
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
