// SPDX-License-Identifier: MPL-2.0
import { type routes, Sentinel_UpsertPolicies } from '@serai/api';
import { AppError } from '#base';
import type { HandlersOf } from '../request/call.ts';
import { empty } from '../response/outcome.ts';

/** HTTP handlers for Sentinel admission policies. */
export const sentinelHandlers: HandlersOf<typeof routes.sentinel> = {
  put: async (call) => {
    const { name } = call.params;
    if (call.body.Name !== '' && call.body.Name !== name)
      throw new AppError('invalid', 'Sentinel policy name does not match request path');
    const args = { ...call.write(), Policies: [{ ...call.body, Name: name }] };
    const { Index } = await call.services.rpc.call(Sentinel_UpsertPolicies, args, call);
    return empty({ Index });
  },
};
