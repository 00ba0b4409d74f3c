// SPDX-License-Identifier: MPL-2.0

import { EgressDenial } from '../objects/egress.ts';
import { ApiLimit, MachinePorts, OpenPortsChange } from '../objects/incoming.ts';
import { NetworkExplanation, NetworkSettingsChange, NetworkStatus } from '../objects/network.ts';
import { Network_LimitAPI, Network_OpenPorts, Network_Ports } from '../rpc/incoming.ts';
import { Network_Configure, Network_Denials, Network_Explain, Network_Status } from '../rpc/network.ts';
import { list } from '../schema.ts';
import { routeGroup } from './declare.ts';
import { forward, found } from './forward.ts';
import { text } from './query.ts';
import { body, json, policyBodyBytes } from './route.ts';

/** HTTP route declarations for the cluster network. */
export const networkRoutes = routeGroup('network', {
  status: forward({
    by: Network_Status,
    path: '/v1/network/status',
    response: json(NetworkStatus),
    security: { rate: 'expensive' },
    result: (reply) => found(reply.Status, 'network status not found'),
  }),
  explain: forward({
    by: Network_Explain,
    path: '/v1/network/explain/:id',
    query: { target: text },
    response: json(NetworkExplanation),
    security: { rate: 'expensive' },
    args: ({ params, query }) => ({ AllocID: params.id, Target: query.target ?? '' }),
    result: (reply) => found(reply.Explanation, 'alloc not found'),
  }),
  ports: forward({
    by: Network_Ports,
    path: '/v1/network/ports',
    response: json(MachinePorts),
    security: { rate: 'expensive' },
    result: (reply) => reply.Ports,
  }),
  openPorts: forward({
    by: Network_OpenPorts,
    path: '/v1/network/ports/job/:id',
    request: body(OpenPortsChange),
    response: json(Network_OpenPorts.reply),
    security: { bodyLimitBytes: policyBodyBytes },
    args: ({ params, body }) => ({ JobID: params.id, ...body }),
  }),
  limitApi: forward({
    by: Network_LimitAPI,
    path: '/v1/network/api-limit',
    request: body(ApiLimit),
    response: json(Network_LimitAPI.reply),
    security: { bodyLimitBytes: policyBodyBytes },
    args: ({ body }) => body,
  }),
  denials: forward({
    by: Network_Denials,
    path: '/v1/network/denials/:id',
    response: json(list(EgressDenial)),
    args: ({ params }) => ({ AllocID: params.id }),
    result: (reply) => found(reply.Denials ?? [], 'alloc not found'),
  }),
  configure: forward({
    by: Network_Configure,
    path: '/v1/network/settings',
    request: body(NetworkSettingsChange),
    security: { bodyLimitBytes: policyBodyBytes },
    args: ({ body }) => ({ Change: body }),
  }),
});
