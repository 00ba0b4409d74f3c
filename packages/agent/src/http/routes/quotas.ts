// SPDX-License-Identifier: MPL-2.0
import { Quota_UpsertQuotaSpecs, type QuotaSpec, type routes } from '@serai/api';
import { AppError } from '#base';
import type { Call, HandlersOf } from '../request/call.ts';
import { empty, type Outcome } from '../response/outcome.ts';

/** HTTP handlers for resource quotas. */
export const quotaHandlers: HandlersOf<typeof routes.quotas> = {
  create: (call) => put(call, undefined),
  put: (call) => put(call, call.params.name),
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
