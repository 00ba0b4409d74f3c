// SPDX-License-Identifier: MPL-2.0
// Services that allocations offer, and the results of their checks.

import { CheckQueryResults, ServiceRegistration, ServiceRegistrationListStub } from '../objects/service.ts';
import { ClientAllocations_Checks } from '../rpc/client-allocations.ts';
import {
  Alloc_GetServiceRegistrations,
  Job_GetServiceRegistrations,
  ServiceRegistration_DeleteByID,
  ServiceRegistration_GetService,
  ServiceRegistration_List,
} from '../rpc/service.ts';
import { list } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { forward, found } from './forward.ts';
import { bareFlag, text } from './query.ts';
import { type HttpMethod, json, remove } from './route.ts';

/** Serai extensions. Without them, a lookup returns what Nomad does: services of the provider `nomad`, without health. */
const view = { provider: text, health: bareFlag };

/** Nomad looks at no method here. */
const anyMethod: readonly HttpMethod[] = ['GET', 'PUT', 'POST'];

/** HTTP route declarations for service discovery. */
export const serviceRoutes = routeGroup('services', {
  list: route({
    by: ServiceRegistration_List,
    path: '/v1/services',
    query: { ...view, declared: bareFlag },
    response: json(list(ServiceRegistrationListStub)),
    blocking: true,
  }),
  get: route({
    by: ServiceRegistration_GetService,
    path: '/v1/service/:name',
    query: { choose: text, passing: bareFlag, ...view },
    response: json(list(ServiceRegistration)),
    blocking: true,
    paginated: true,
  }),
  delete: forward({
    by: ServiceRegistration_DeleteByID,
    methods: remove,
    path: '/v1/service/:name/:id',
    args: ({ params }) => ({ ID: params.id }),
  }),
  ofJob: route({
    by: Job_GetServiceRegistrations,
    path: '/v1/job/:id/services',
    query: view,
    response: json(list(ServiceRegistration)),
    blocking: true,
  }),
  ofAlloc: forward({
    by: Alloc_GetServiceRegistrations,
    path: '/v1/allocation/:id/services',
    response: json(list(ServiceRegistration)),
    blocking: true,
    args: ({ params }) => ({ AllocID: params.id }),
    result: (reply) => found(reply.Services, 'alloc not found'),
  }),
  /** Served by the node that runs the allocation. */
  checks: forward({
    by: ClientAllocations_Checks,
    path: '/v1/allocation/:id/checks',
    response: json(CheckQueryResults),
    args: ({ params }) => ({ AllocID: params.id }),
    result: (reply) => reply.Results ?? {},
    meta: 'none',
  }),
  clientChecks: forward({
    by: ClientAllocations_Checks,
    methods: anyMethod,
    path: '/v1/client/allocation/:id/checks',
    response: json(CheckQueryResults),
    cors: true,
    args: ({ params }) => ({ AllocID: params.id }),
    result: (reply) => reply.Results ?? {},
    meta: 'none',
  }),
});
