// SPDX-License-Identifier: MPL-2.0

import { NotifyTarget, NotifyTargetCreated, NotifyTargetSpec } from '../objects/notify.ts';
import { Notify_Delete, Notify_Get, Notify_List, Notify_Put, Notify_Test } from '../rpc/notify.ts';
import { list } from '../schema.ts';
import { routeGroup } from './declare.ts';
import { forward, found } from './forward.ts';
import { body, json, policyBodyBytes, remove } from './route.ts';

/** HTTP route declarations for notification targets. */
export const notifyRoutes = routeGroup('notify', {
  list: forward({
    by: Notify_List,
    path: '/v1/notify/targets',
    response: json(list(NotifyTarget)),
    result: (reply) => reply.Targets ?? [],
  }),
  get: forward({
    by: Notify_Get,
    path: '/v1/notify/target/:name',
    response: json(NotifyTarget),
    args: ({ params }) => ({ Name: params.name }),
    result: (reply) => found(reply.Target, 'notification target not found'),
  }),
  put: forward({
    by: Notify_Put,
    path: '/v1/notify/target/:name',
    request: body(NotifyTargetSpec),
    response: json(NotifyTargetCreated),
    security: { bodyLimitBytes: policyBodyBytes },
    args: ({ params, body }) => ({ Name: params.name, Target: body }),
    result: (reply) => ({ SigningSecret: reply.SigningSecret }),
  }),
  delete: forward({
    by: Notify_Delete,
    methods: remove,
    path: '/v1/notify/target/:name',
    args: ({ params }) => ({ Name: params.name }),
  }),
  test: forward({
    by: Notify_Test,
    path: '/v1/notify/test/:name',
    args: ({ params }) => ({ Name: params.name }),
  }),
});
