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
  type ServiceRegistrationListStub,
} from '@serai/api';
import { AppError } from '#base';
import { equalObjects, namespaceIdToken, paginate } from '#model';
import {
  deleteServiceRegistration,
  deleteServicesOfNode,
  jobKey,
  type StateReader,
  serviceKey,
  upsertServiceRegistrations,
} from '#state';
import type { CoreContext } from '../core/context.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { namespaceOf, query, ReplyCache } from '../core/query.ts';
import { chooseInstances, parseChoice } from './service-choice.ts';
import { checkRegistrations } from './service-input.ts';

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
  const given = checkRegistrations(args.Services ?? []);
  const services = context.options.catalog ? given : given.filter(inNomad).map(withoutChecks);
  const snapshot = context.store.snapshot();
  for (const service of services) checkOwner(snapshot, service);
  // A reconnecting client resends everything, and what is unchanged must not cost a write.
  if (services.every((service) => isKnown(snapshot, service))) return { Index: snapshot.index };
  const { index } = await context.writes.write('register services', (tx) =>
    upsertServiceRegistrations(tx, services),
  );
  return { Index: index };
}

const inNomad = ({ Provider }: ServiceRegistration): boolean => Provider !== 'consul';

function withoutChecks({ Checks: _, ...registration }: ServiceRegistration): ServiceRegistration {
  return registration;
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
  return isSame && (!checks || equalObjects(state.get('serviceChecks', service.ID)?.Checks, checks));
}

function serviceReads(context: CoreContext): readonly Endpoint[] {
  const cache = new ReplyCache(['services']);
  return [
    endpoint(ServiceRegistration_List, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        if (args.Namespace === '*') watch.table('services');
        else watch.index('services', 'namespace', namespaceOf(args));
        const { guard } = rpc;
        const include = guard.listFilter();
        const value = cache.get(snapshot, guard.cacheKey, () => ({
          Services: listStubs(snapshot, args, include),
        }));
        return { index: snapshot.tableIndex('services'), value };
      }),
    ),
    endpoint(ServiceRegistration_GetService, (args, rpc) => {
      if (args.ServiceName === '') throw new AppError('invalid', 'missing service name');
      const choice = parseChoice(args.Choose);
      return query(context, { args, rpc }, (snapshot, watch) => {
        const namespace = namespaceOf(args);
        watch.index('services', 'name', serviceKey(namespace, args.ServiceName));
        const page = paginate<ServiceRegistration>(snapshot.servicesByName(namespace, args.ServiceName), {
          perPage: args.PerPage,
          nextToken: args.NextToken,
          filter: args.Filter,
          schema: ServiceRegistration,
          reverse: args.Reverse,
          tokenizer: namespaceIdToken,
        });
        const Services = choice ? chooseInstances(page.items, choice) : page.items;
        return {
          index: snapshot.tableIndex('services'),
          value: { Services, NextToken: page.nextToken },
        };
      });
    }),
  ];
}

/** Per namespace: each name once, with the tags of all its instances. */
function listStubs(
  state: StateReader,
  args: Args<typeof ServiceRegistration_List>,
  include: (object: { readonly Namespace: string }) => boolean,
): ServiceRegistrationListStub[] {
  const all = args.Namespace === '*' ? state.services() : state.servicesInNamespace(namespaceOf(args));
  const namespaces = new Map<string, Map<string, Set<string>>>();
  for (const service of all) {
    if (!include(service) || !inNomad(service)) continue;
    const names = namespaces.get(service.Namespace) ?? new Map<string, Set<string>>();
    const tags = names.get(service.ServiceName) ?? new Set<string>();
    for (const tag of service.Tags ?? []) tags.add(tag);
    namespaces.set(service.Namespace, names.set(service.ServiceName, tags));
  }
  return sortedEntries(namespaces).map(([Namespace, names]) => ({
    Namespace,
    Services: sortedEntries(names).map(([ServiceName, tags]) => ({ ServiceName, Tags: [...tags].sort() })),
  }));
}

function sortedEntries<T>(map: ReadonlyMap<string, T>): [string, T][] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1));
}

function servicesOfObjects(context: CoreContext): readonly Endpoint[] {
  return [
    endpoint(Alloc_GetServiceRegistrations, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.index('services', 'alloc', args.AllocID).row('allocs', args.AllocID);
        const known = rpc.guard.ifVisible(snapshot.alloc(args.AllocID)) !== undefined;
        return {
          index: snapshot.tableIndex('services'),
          value: { Services: known ? snapshot.servicesByAlloc(args.AllocID).filter(inNomad) : null },
        };
      }),
    ),
    endpoint(Job_GetServiceRegistrations, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        const namespace = namespaceOf(args);
        const key = jobKey(namespace, args.JobID);
        watch.index('services', 'job', key).row('jobs', key);
        const known = snapshot.job(namespace, args.JobID) !== undefined;
        return {
          index: snapshot.tableIndex('services'),
          value: { Services: known ? snapshot.servicesByJob(namespace, args.JobID).filter(inNomad) : null },
        };
      }),
    ),
  ];
}
