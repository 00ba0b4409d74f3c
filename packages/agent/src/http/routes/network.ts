// SPDX-License-Identifier: MPL-2.0
import { Network_Configure, Network_Explain, Network_Status, type routes } from '@serai/api';
import type { HandlersOf } from '../request/call.ts';
import { empty } from '../response/outcome.ts';
import { found } from './found.ts';

/** HTTP handlers for the cluster network. */
export const networkHandlers: HandlersOf<typeof routes.network> = {
  status: async (call) => {
    const reply = await call.services.rpc.call(Network_Status, call.read(), call);
    return found(reply.Status, reply, 'network status not found');
  },
  explain: async (call) => {
    const args = { ...call.read(), AllocID: call.params.id, Target: call.query.target ?? '' };
    const reply = await call.services.rpc.call(Network_Explain, args, call);
    return found(reply.Explanation, reply, 'alloc not found');
  },
  configure: async (call) =>
    empty(await call.services.rpc.call(Network_Configure, { ...call.write(), Change: call.body }, call)),
};
