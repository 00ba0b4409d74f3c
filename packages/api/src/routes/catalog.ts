// SPDX-License-Identifier: MPL-2.0
// The parts of the built-in catalog that the web UI needs, on the main API. Not in Nomad. The catalog's own ACLs apply,
// but they may be disabled while its port is on loopback, so these routes also require the region's agent permissions.

import { CatalogInstance, KvPair } from '../objects/catalog.ts';
import { ServiceRegistrationStub } from '../objects/service.ts';
import { bool, list, str } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { whole } from './query.ts';
import { body, json, keyBodyBytes, putOnly, remove, type Security } from './route.ts';

const reads: Security = {
  callers: 'user',
  here: 'agent:read',
  bodyLimitBytes: 0,
  rate: 'read',
  audit: 'read',
};
const writes: Security = {
  callers: 'user',
  here: 'agent:write',
  bodyLimitBytes: 0,
  rate: 'write',
  audit: 'write',
};

/**
 * HTTP route declarations of Serai's main (Nomad-style) API for the built-in Consul KV store and the Consul services
 * that are registered outside jobs.
 */
export const catalogRoutes = routeGroup('catalog', {
  /** Serai extension: lists the services that are registered outside jobs, with their health. */
  services: route({
    name: 'catalog.outside-services',
    path: '/v1/operator/catalog/services',
    response: json(list(ServiceRegistrationStub)),
    blocking: true,
    security: reads,
  }),
  /** Serai extension: lists the instances of a catalog service, with their checks. */
  service: route({
    name: 'catalog.instances',
    path: '/v1/operator/catalog/service/:name',
    response: json(list(CatalogInstance)),
    blocking: true,
    security: reads,
  }),
  /** Serai extension: lists the keys and directories directly under `prefix`. */
  keys: route({
    name: 'kv.list',
    path: '/v1/operator/catalog/keys',
    response: json(list(str)),
    blocking: true,
    security: reads,
  }),
  /** Serai extension: reads one key. */
  getKey: route({
    name: 'kv.get',
    path: '/v1/operator/catalog/key/:key',
    response: json(KvPair),
    blocking: true,
    security: reads,
  }),
  /** Serai extension: writes a key if it is still at the body's `ModifyIndex`, which is 0 for a new key; else 409. */
  putKey: route({
    name: 'kv.put',
    methods: putOnly,
    path: '/v1/operator/catalog/key/:key',
    request: body(KvPair),
    response: json(bool),
    security: { ...writes, bodyLimitBytes: keyBodyBytes },
  }),
  /** Serai extension: deletes a key if it is still at the modify index `cas`; else 409. */
  deleteKey: route({
    name: 'kv.delete',
    methods: remove,
    path: '/v1/operator/catalog/key/:key',
    query: { cas: whole },
    response: json(bool),
    security: writes,
  }),
});
