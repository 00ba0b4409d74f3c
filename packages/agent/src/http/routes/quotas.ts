// SPDX-License-Identifier: MPL-2.0
import {
  Quota_DeleteQuotaSpecs,
  Quota_GetQuotaSpec,
  Quota_GetQuotaUsage,
  Quota_ListQuotaSpecs,
  Quota_ListQuotaUsages,
  Quota_UpsertQuotaSpecs,
  type QuotaSpec,
  type routes,
} from '@serai/api';
import { AppError } from '#base';
import type { Call, HandlersOf } from '../request/call.ts';
import { empty, type Outcome } from '../response/outcome.ts';
import { found, listed } from './found.ts';

/** HTTP handlers for resource quotas. */
export const quotaHandlers: HandlersOf<typeof routes.quotas> = {
  list: async (call) => {
    const reply = await call.services.rpc.call(Quota_ListQuotaSpecs, call.read(), call);
    return listed(reply.Quotas, reply);
  },

  get: async (call) => {
    const args = { ...call.read(), Name: call.params.name };
    const reply = await call.services.rpc.call(Quota_GetQuotaSpec, args, call);
    return found(reply.Quota, reply, 'quota not found');
  },

  usages: async (call) => {
    const reply = await call.services.rpc.call(Quota_ListQuotaUsages, call.read(), call);
    return listed(reply.Usages, reply);
  },

  usage: async (call) => {
    const args = { ...call.read(), Name: call.params.name };
    const reply = await call.services.rpc.call(Quota_GetQuotaUsage, args, call);
    return found(reply.Usage, reply, 'quota not found');
  },

  create: (call) => put(call, undefined),
  put: (call) => put(call, call.params.name),

  delete: async (call) => {
    const args = { ...call.write(), Names: [call.params.name] };
    const { Index } = await call.services.rpc.call(Quota_DeleteQuotaSpecs, args, call);
    return empty({ Index });
  },
};

async function put(
  call: Pick<Call, 'write' | 'services' | 'signal'> & { readonly body: QuotaSpec },
  pathName: string | undefined,
): Promise<Outcome> {
  if (pathName !== undefined && call.body.Name !== pathName)
    throw new AppError('invalid', 'Quota name does not match request path');
  const args = { ...call.write(), Quotas: [call.body] };
  const { Index } = await call.services.rpc.call(Quota_UpsertQuotaSpecs, args, call);
  return empty({ Index });
}
