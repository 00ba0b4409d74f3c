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
import { bareFlag, text } from './query.ts';
import { emptyResponse, type HttpMethod, json, noBody, read, remove, route, type Security } from './route.ts';

const reading: Security = {
  callers: 'user',
  bodyLimitBytes: 0,
  rate: 'read',
  audit: 'read',
};
const blockingRead = {
  methods: read,
  query: {},
  request: noBody,
  blocking: true,
  paginated: false,
  security: reading,
} as const;

/** Serai extensions. Without them, a lookup returns what Nomad does: services of the provider `nomad`, without health. */
const view = { provider: text, health: bareFlag };

/** Nomad looks at no method here. */
const anyMethod: readonly HttpMethod[] = ['GET', 'PUT', 'POST'];

/** HTTP route declarations for service discovery. */
export const serviceRoutes = {
  list: route({
    ...blockingRead,
    name: 'services.list',
    by: ServiceRegistration_List,
    path: '/v1/services',
    query: { ...view, declared: bareFlag },
    response: json(list(ServiceRegistrationListStub)),
  }),
  get: route({
    ...blockingRead,
    name: 'services.get',
    by: ServiceRegistration_GetService,
    path: '/v1/service/:name',
    query: { choose: text, passing: bareFlag, ...view },
    response: json(list(ServiceRegistration)),
    paginated: true,
  }),
  delete: route({
    name: 'services.delete',
    by: ServiceRegistration_DeleteByID,
    methods: remove,
    path: '/v1/service/:name/:id',
    query: {},
    request: noBody,
    response: emptyResponse,
    blocking: false,
    paginated: false,
    security: { ...reading, rate: 'write', audit: 'write' },
  }),
  ofJob: route({
    ...blockingRead,
    name: 'services.of-job',
    by: Job_GetServiceRegistrations,
    path: '/v1/job/:id/services',
    query: view,
    response: json(list(ServiceRegistration)),
  }),
  ofAlloc: route({
    ...blockingRead,
    name: 'services.of-alloc',
    by: Alloc_GetServiceRegistrations,
    path: '/v1/allocation/:id/services',
    response: json(list(ServiceRegistration)),
  }),
  checks: route({
    ...blockingRead,
    name: 'services.checks',
    by: ClientAllocations_Checks,
    path: '/v1/allocation/:id/checks',
    blocking: false,
    response: json(CheckQueryResults),
  }),
  clientChecks: route({
    ...blockingRead,
    name: 'services.client-checks',
    by: ClientAllocations_Checks,
    methods: anyMethod,
    path: '/v1/client/allocation/:id/checks',
    blocking: false,
    response: json(CheckQueryResults),
    cors: true,
  }),
} as const;
