// SPDX-License-Identifier: MPL-2.0

import { Operation } from '../objects/operation.ts';
import { Operation_Cancel, Operation_Get, Operation_List, Operation_Resolve } from '../rpc/operation.ts';
import { list } from '../schema.ts';
import { routeGroup } from './declare.ts';
import { forward, found } from './forward.ts';
import { flag, text } from './query.ts';
import { json } from './route.ts';

/** HTTP route declarations for operations. */
export const operationRoutes = routeGroup('operation', {
  list: forward({
    by: Operation_List,
    path: '/v1/operations',
    query: { project: text },
    args: ({ query }) => ({ Project: query.project ?? '' }),
    blocking: true,
    response: json(list(Operation)),
    result: (reply) => reply.Operations ?? [],
  }),
  get: forward({
    by: Operation_Get,
    path: '/v1/operation/:id',
    blocking: true,
    response: json(Operation),
    args: ({ params }) => ({ OperationID: params.id }),
    result: (reply) => found(reply.Operation, 'operation not found'),
  }),
  resolve: forward({
    by: Operation_Resolve,
    path: '/v1/operation/:id/resolve',
    response: json(Operation),
    security: { audit: 'critical' },
    args: ({ params }) => ({ OperationID: params.id }),
    result: (reply) => reply.Operation,
  }),
  cancel: forward({
    by: Operation_Cancel,
    path: '/v1/operation/:id/cancel',
    query: { if_queued: flag },
    response: json(Operation),
    args: ({ params, query }) => ({ OperationID: params.id, IfQueued: query.if_queued }),
    result: (reply) => reply.Operation,
  }),
});
