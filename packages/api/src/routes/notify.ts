// SPDX-License-Identifier: MPL-2.0

import { NotifyTarget, NotifyTargetCreated, NotifyTargetSpec } from '../objects/notify.ts';
import { Notify_Delete, Notify_Get, Notify_List, Notify_Put, Notify_Test } from '../rpc/notify.ts';
import { list } from '../schema.ts';
import {
  body,
  emptyResponse,
  json,
  noBody,
  policyBodyBytes,
  read,
  remove,
  route,
  type Security,
  write,
} from './route.ts';

const writes: Security = { callers: 'user', bodyLimitBytes: 0, rate: 'write', audit: 'write' };
const plain = { query: {}, blocking: false, paginated: false } as const;

/** HTTP route declarations for notification targets. */
export const notifyRoutes = {
  list: route({
    ...plain,
    name: 'notify.list',
    by: Notify_List,
    methods: read,
    path: '/v1/notify/targets',
    request: noBody,
    response: json(list(NotifyTarget)),
    security: { callers: 'user', bodyLimitBytes: 0, rate: 'read', audit: 'read' },
  }),
  get: route({
    ...plain,
    name: 'notify.get',
    by: Notify_Get,
    methods: read,
    path: '/v1/notify/target/:name',
    request: noBody,
    response: json(NotifyTarget),
    security: { callers: 'user', bodyLimitBytes: 0, rate: 'read', audit: 'read' },
  }),
  put: route({
    ...plain,
    name: 'notify.put',
    by: Notify_Put,
    methods: write,
    path: '/v1/notify/target/:name',
    request: body(NotifyTargetSpec),
    response: json(NotifyTargetCreated),
    security: { ...writes, bodyLimitBytes: policyBodyBytes },
  }),
  delete: route({
    ...plain,
    name: 'notify.delete',
    by: Notify_Delete,
    methods: remove,
    path: '/v1/notify/target/:name',
    request: noBody,
    response: emptyResponse,
    security: writes,
  }),
  test: route({
    ...plain,
    name: 'notify.test',
    by: Notify_Test,
    methods: write,
    path: '/v1/notify/test/:name',
    request: noBody,
    response: emptyResponse,
    security: writes,
  }),
} as const;
