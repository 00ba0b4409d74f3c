// SPDX-License-Identifier: MPL-2.0
import { Notify_Delete, Notify_Get, Notify_List, Notify_Put, Notify_Test, type routes } from '@serai/api';
import type { HandlersOf } from '../request/call.ts';
import { empty, json } from '../response/outcome.ts';
import { found } from './found.ts';

/** HTTP handlers for notification targets. */
export const notifyHandlers: HandlersOf<typeof routes.notify> = {
  list: async (call) => {
    const reply = await call.services.rpc.call(Notify_List, call.read(), call);
    return json(reply.Targets ?? [], reply);
  },
  get: async (call) => {
    const reply = await call.services.rpc.call(Notify_Get, { ...call.read(), Name: call.params.name }, call);
    return found(reply.Target, reply, 'notification target not found');
  },
  put: async (call) => {
    const args = { ...call.write(), Name: call.params.name, Target: call.body };
    const reply = await call.services.rpc.call(Notify_Put, args, call);
    return json({ SigningSecret: reply.SigningSecret }, reply);
  },
  delete: async (call) =>
    empty(await call.services.rpc.call(Notify_Delete, { ...call.write(), Name: call.params.name }, call)),
  test: async (call) =>
    empty(await call.services.rpc.call(Notify_Test, { ...call.write(), Name: call.params.name }, call)),
};
