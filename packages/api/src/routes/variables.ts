// SPDX-License-Identifier: MPL-2.0
// Routes for variables, root keys and the verification of workload identities.

import { RootKeyMeta, Variable, VariableMetadataResponse, VariableResponse } from '../objects/variable.ts';
import {
  Keyring_Delete,
  Keyring_GetConfig,
  Keyring_List,
  Keyring_ListPublic,
  Keyring_Rotate,
  Variables_Apply,
  Variables_List,
  Variables_Read,
} from '../rpc/variables.ts';
import { any, list, map, str, struct } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { forward, listed } from './forward.ts';
import { bareFlag, flag, text, time, whole } from './query.ts';
import { body, json, remove, smallBodyBytes, variableBodyBytes } from './route.ts';

/** HTTP route declarations for Nomad variables, the encrypted key-value items stored at a path. */
export const variableRoutes = routeGroup('variables', {
  list: route({
    by: Variables_List,
    path: '/v1/vars',
    response: json(list(VariableMetadataResponse)),
    blocking: true,
    paginated: true,
  }),
  get: route({
    by: Variables_Read,
    path: '/v1/var/:path',
    /** Serai extension: for the items of a Compose project that were edited in the cluster, returns the values of its files. */
    query: { by_name: flag },
    response: json(VariableResponse),
    blocking: true,
  }),
  /** `cas`: only when it was last changed at this index, 0: only when there is none. Answers a conflict with 409. */
  put: route({
    by: Variables_Apply,
    path: '/v1/var/:path',
    query: { cas: whole, 'lock-acquire': bareFlag, 'lock-renew': bareFlag, 'lock-release': bareFlag },
    request: body(Variable),
    response: json(VariableResponse),
    security: { bodyLimitBytes: variableBodyBytes, audit: 'critical' },
  }),
  delete: route({
    by: Variables_Apply,
    needs: 'variables:destroy',
    methods: remove,
    path: '/v1/var/:path',
    query: { cas: whole },
    security: { audit: 'critical' },
  }),
});

/** HTTP route declarations for the root encryption keys. */
export const keyringRoutes = routeGroup('keyring', {
  list: forward({
    by: Keyring_List,
    path: '/v1/operator/keyring/keys',
    response: json(list(RootKeyMeta)),
    blocking: true,
    result: (reply) => listed(reply.Keys),
  }),
  rotate: route({
    by: Keyring_Rotate,
    path: '/v1/operator/keyring/rotate',
    query: { algo: text, algorithm: text, full: bareFlag, publish_time: time },
    response: json(Keyring_Rotate.reply),
    security: { rate: 'expensive', audit: 'critical' },
  }),
  delete: forward({
    by: Keyring_Delete,
    methods: remove,
    path: '/v1/operator/keyring/key/:id',
    query: { force: flag },
    response: json(Keyring_Delete.reply),
    security: { audit: 'critical' },
    args: ({ params, query }) => ({ KeyID: params.id, Force: query.force }),
  }),
});

/** The `/.well-known` routes with which relying parties verify workload identities, per OpenID Connect Discovery. */
export const wellKnownRoutes = routeGroup('well-known', {
  keys: route({
    by: Keyring_ListPublic,
    path: '/.well-known/jwks.json',
    response: json(struct('JSONWebKeySet', { keys: list(map(any)) })),
    blocking: true,
    security: { callers: 'anyone', bodyLimitBytes: smallBodyBytes },
  }),
  discovery: route({
    by: Keyring_GetConfig,
    path: '/.well-known/openid-configuration',
    response: json(
      struct('OIDCDiscoveryConfig', {
        issuer: str,
        jwks_uri: str,
        response_types_supported: list(str),
        id_token_signing_alg_values_supported: list(str),
        subject_types_supported: list(str),
      }),
    ),
    security: { callers: 'anyone', bodyLimitBytes: smallBodyBytes },
  }),
});
