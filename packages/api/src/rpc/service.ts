// SPDX-License-Identifier: MPL-2.0
// Registrations of services. Clients write them, everybody else reads.

import { ServiceRegistration, ServiceRegistrationListStub } from '../objects/service.ts';
import {
  clientOnly,
  lists,
  reads,
  readsObject,
  readsWithClients,
  readsWithTasks,
  writes,
  writesFromServers,
} from '../permissions/access.ts';
import { anyOf } from '../permissions/requirement.ts';
import { bool, list, opt, str, struct } from '../schema.ts';
import { AllocSpecificRequest } from './alloc.ts';
import { method, queryMeta, queryOptions, writeMeta, writeRequest } from './method.ts';

const written = struct('ServiceRegistrationWriteResponse', { ...writeMeta });
const found = struct('ServiceRegistrationsResponse', { Services: list(ServiceRegistration), ...queryMeta });

/**
 * Serai extensions of service lookups. Provider is `nomad` (the default, as in Nomad), `consul` or `all`. Health adds
 * the results of health checks.
 */
const serviceView = { Provider: opt(str), Health: opt(bool) };

/** RPC with which a client registers or updates its allocations' services. */
export const ServiceRegistration_Upsert = method('ServiceRegistration.Upsert', clientOnly('write'), {
  request: struct('ServiceRegistrationUpsertRequest', {
    Services: list(ServiceRegistration),
    ...writeRequest,
  }),
  reply: written,
  actsFor: ({ Services }) => (Services ?? []).map(({ NodeID }) => NodeID),
});
/** RPC that deletes one service registration of Nomad's native service discovery. */
export const ServiceRegistration_DeleteByID = method(
  'ServiceRegistration.DeleteByID',
  {
    ...writes(anyOf('submit-job', 'delete-service-registration'), 'object'),
    callers: ['client', 'user', 'server'],
  },
  {
    request: struct('ServiceRegistrationDeleteByIDRequest', { ID: str, ...writeRequest }),
    reply: written,
  },
);
/** Deletes the service registrations of a node that is gone. Only servers may call it. */
export const ServiceRegistration_DeleteByNodeID = method(
  'ServiceRegistration.DeleteByNodeID',
  writesFromServers,
  {
    request: struct('ServiceRegistrationDeleteByNodeIDRequest', { NodeID: str, ...writeRequest }),
    reply: written,
  },
);
/** RPC that lists the services in Nomad's native service discovery. */
export const ServiceRegistration_List = method(
  'ServiceRegistration.List',
  readsWithTasks(readsWithClients(lists('read-job'))),
  {
    request: struct('ServiceRegistrationListRequest', {
      /** Serai extension: also lists services that should have instances but have none. */
      Declared: opt(bool),
      ...serviceView,
      ...queryOptions,
    }),
    reply: struct('ServiceRegistrationListResponse', {
      Services: list(ServiceRegistrationListStub),
      ...queryMeta,
    }),
  },
);
/** Lists a service's instances. Choose (`<n>|<key>`) selects n of them, consistently for the same key. */
export const ServiceRegistration_GetService = method(
  'ServiceRegistration.GetService',
  readsWithTasks(readsWithClients(reads('read-job'))),
  {
    request: struct('ServiceRegistrationByNameRequest', {
      ServiceName: str,
      Choose: str,
      /** Serai extension: only instances whose checks all pass. Implies Health. */
      Passing: opt(bool),
      ...serviceView,
      ...queryOptions,
    }),
    reply: found,
  },
);

/** RPC that lists an allocation's service registrations. */
export const Alloc_GetServiceRegistrations = method(
  'Alloc.GetServiceRegistrations',
  readsObject('read-job'),
  {
    request: AllocSpecificRequest,
    reply: found,
  },
);
/** RPC that lists a job's service registrations. */
export const Job_GetServiceRegistrations = method('Job.GetServiceRegistrations', reads('read-job'), {
  request: struct('JobServiceRegistrationsRequest', { JobID: str, ...serviceView, ...queryOptions }),
  reply: found,
});
