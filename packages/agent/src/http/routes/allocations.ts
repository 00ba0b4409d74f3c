// SPDX-License-Identifier: MPL-2.0
import { Alloc_GetAlloc, type routes } from '@serai/api';
import type { HandlersOf } from '../request/call.ts';
import { withLegacyFields } from '../response/legacy-fields.ts';
import { found } from './found.ts';

/** HTTP handler for reading an allocation with Nomad's legacy fields. */
export const allocationHandlers: HandlersOf<typeof routes.allocations> = {
  get: async (call) => {
    const args = { ...call.read(), AllocID: call.params.id };
    const reply = await call.services.rpc.call(Alloc_GetAlloc, args, call);
    return found(reply.Alloc && withLegacyFields(reply.Alloc), reply, 'alloc not found');
  },
};
