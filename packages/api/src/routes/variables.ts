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
import { bareFlag, flag, text, time, whole } from './query.ts';
import {
  body,
  emptyResponse,
  json,
  noBody,
  read,
  remove,
  route,
  type Security,
  smallBodyBytes,
  variableBodyBytes,
  write,
} from './route.ts';

const readVariables: Security = {
  callers: 'user',
  bodyLimitBytes: 0,
  rate: 'read',
  audit: 'read',
};
const writeVariables: Security = {
  callers: 'user',
  bodyLimitBytes: variableBodyBytes,
  rate: 'write',
  audit: 'critical',
};

/** HTTP route declarations for Nomad variables, the encrypted key-value items stored at a path. */
export const variableRoutes = {
  list: route({
    name: 'variables.list',
    by: Variables_List,
    methods: read,
    path: '/v1/vars',
    query: {},
    request: noBody,
    response: json(list(VariableMetadataResponse)),
    blocking: true,
    paginated: true,
    security: readVariables,
  }),
  get: route({
    name: 'variables.get',
    by: Variables_Read,
    methods: read,
    path: '/v1/var/:path',
    query: {},
    request: noBody,
    response: json(VariableResponse),
    blocking: true,
    paginated: false,
    security: readVariables,
  }),
  /** `cas`: only when it was last changed at this index, 0: only when there is none. Answers a conflict with 409. */
  put: route({
    name: 'variables.put',
    by: Variables_Apply,
    methods: write,
    path: '/v1/var/:path',
    query: { cas: whole, 'lock-acquire': bareFlag, 'lock-renew': bareFlag, 'lock-release': bareFlag },
    request: body(Variable),
    response: json(VariableResponse),
    blocking: false,
    paginated: false,
    security: writeVariables,
  }),
  delete: route({
    name: 'variables.delete',
    by: Variables_Apply,
    needs: 'variables:destroy',
    methods: remove,
    path: '/v1/var/:path',
    query: { cas: whole },
    request: noBody,
    response: emptyResponse,
    blocking: false,
    paginated: false,
    security: { ...writeVariables, bodyLimitBytes: 0 },
  }),
} as const;

const keys: Security = {
  callers: 'user',
  bodyLimitBytes: 0,
  rate: 'read',
  audit: 'read',
};

/** HTTP route declarations for the root encryption keys. */
export const keyringRoutes = {
  list: route({
    name: 'keyring.list',
    by: Keyring_List,
    methods: read,
    path: '/v1/operator/keyring/keys',
    query: {},
    request: noBody,
    response: json(list(RootKeyMeta)),
    blocking: true,
    paginated: false,
    security: keys,
  }),
  rotate: route({
    name: 'keyring.rotate',
    by: Keyring_Rotate,
    methods: write,
    path: '/v1/operator/keyring/rotate',
    query: { algo: text, algorithm: text, full: bareFlag, publish_time: time },
    request: noBody,
    response: json(Keyring_Rotate.reply),
    blocking: false,
    paginated: false,
    security: { ...keys, rate: 'expensive', audit: 'critical' },
  }),
  delete: route({
    name: 'keyring.delete',
    by: Keyring_Delete,
    methods: remove,
    path: '/v1/operator/keyring/key/:id',
    query: { force: flag },
    request: noBody,
    response: json(Keyring_Delete.reply),
    blocking: false,
    paginated: false,
    security: { ...keys, rate: 'write', audit: 'critical' },
  }),
} as const;

const openToAll: Security = {
  callers: 'anyone',
  bodyLimitBytes: smallBodyBytes,
  rate: 'read',
  audit: 'none',
};

/** The `/.well-known` routes with which relying parties verify workload identities, per OpenID Connect Discovery. */
export const wellKnownRoutes = {
  keys: route({
    name: 'well-known.keys',
    by: Keyring_ListPublic,
    methods: read,
    path: '/.well-known/jwks.json',
    query: {},
    request: noBody,
    response: json(struct('JSONWebKeySet', { keys: list(map(any)) })),
    blocking: true,
    paginated: false,
    security: openToAll,
  }),
  discovery: route({
    name: 'well-known.discovery',
    by: Keyring_GetConfig,
    methods: read,
    path: '/.well-known/openid-configuration',
    query: {},
    request: noBody,
    response: json(
      struct('OIDCDiscoveryConfig', {
        issuer: str,
        jwks_uri: str,
        response_types_supported: list(str),
        id_token_signing_alg_values_supported: list(str),
        subject_types_supported: list(str),
      }),
    ),
    blocking: false,
    paginated: false,
    security: openToAll,
  }),
} as const;
