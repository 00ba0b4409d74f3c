// SPDX-License-Identifier: MPL-2.0

import { NetworkExplanation, NetworkSettingsChange, NetworkStatus } from '../objects/network.ts';
import { Network_Configure, Network_Explain, Network_Status } from '../rpc/network.ts';
import { route } from './declare.ts';
import { text } from './query.ts';
import { body, emptyResponse, json, noBody, policyBodyBytes, read, write } from './route.ts';

const reading = {
  methods: read,
  request: noBody,
  blocking: false,
  paginated: false,
  security: { callers: 'user', bodyLimitBytes: 0, rate: 'expensive', audit: 'read' },
} as const;

/** HTTP route declarations for the cluster network. */
export const networkRoutes = {
  status: route({
    ...reading,
    name: 'network.status',
    by: Network_Status,
    path: '/v1/network/status',
    query: {},
    response: json(NetworkStatus),
  }),
  explain: route({
    ...reading,
    name: 'network.explain',
    by: Network_Explain,
    path: '/v1/network/explain/:id',
    query: { target: text },
    response: json(NetworkExplanation),
  }),
  configure: route({
    name: 'network.configure',
    by: Network_Configure,
    methods: write,
    path: '/v1/network/settings',
    query: {},
    blocking: false,
    paginated: false,
    request: body(NetworkSettingsChange),
    response: emptyResponse,
    security: { callers: 'user', bodyLimitBytes: policyBodyBytes, rate: 'write', audit: 'write' },
  }),
} as const;
