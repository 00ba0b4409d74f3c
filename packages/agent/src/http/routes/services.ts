// SPDX-License-Identifier: MPL-2.0
import {
  Alloc_GetServiceRegistrations,
  ClientAllocations_Checks,
  Job_GetServiceRegistrations,
  type QueryOptions,
  type routes,
  ServiceRegistration_DeleteByID,
  ServiceRegistration_GetService,
  ServiceRegistration_List,
} from '@serai/api';
import { AppError } from '#base';
import type { Services } from '../dependencies.ts';
import type { HandlersOf } from '../request/call.ts';
import { empty, json, type Outcome } from '../response/outcome.ts';
import { found, listed } from './found.ts';

/** HTTP handlers for service discovery. */
export const serviceHandlers: HandlersOf<typeof routes.services> = {
  list: async (call) => {
    const args = { ...call.read(), ...viewOf(call.query), ...(call.query.declared && { Declared: true }) };
    const reply = await call.services.rpc.call(ServiceRegistration_List, args, call);
    return listed(reply.Services, reply);
  },

  get: async (call) => {
    const args = {
      ...call.read(),
      ServiceName: call.params.name,
      Choose: call.query.choose ?? '',
      ...viewOf(call.query),
      ...(call.query.passing ? { Passing: true } : {}),
    };
    const reply = await call.services.rpc.call(ServiceRegistration_GetService, args, call);
    // An older server ignores the parameter, and its unchecked instances must not be taken for healthy ones.
    if (call.query.passing && reply.Services?.some(({ Status }) => Status === undefined))
      throw new AppError(
        'unsupported',
        'the servers cannot filter services by health: upgrade them to Serai 0.3.0 or later',
      );
    return listed(reply.Services, reply);
  },

  delete: async (call) => {
    const args = { ...call.write(), ID: call.params.id };
    return empty(await call.services.rpc.call(ServiceRegistration_DeleteByID, args, call));
  },

  ofJob: async (call) => {
    const args = { ...call.read(), JobID: call.params.id, ...viewOf(call.query) };
    const reply = await call.services.rpc.call(Job_GetServiceRegistrations, args, call);
    return found(reply.Services, reply, 'job not found');
  },

  ofAlloc: async (call) => {
    const args = { ...call.read(), AllocID: call.params.id };
    const reply = await call.services.rpc.call(Alloc_GetServiceRegistrations, args, call);
    return found(reply.Services, reply, 'alloc not found');
  },

  checks: (call) => checks(call),
  clientChecks: (call) => checks(call),
};

function viewOf({ provider, health }: { readonly provider?: string | undefined; readonly health: boolean }): {
  readonly Provider?: string;
  readonly Health?: boolean;
} {
  return { ...(provider ? { Provider: provider } : {}), ...(health ? { Health: true } : {}) };
}

interface ChecksCall {
  readonly params: { readonly id: string };
  readonly services: Services;
  readonly signal: AbortSignal;
  read(): QueryOptions;
}

/** Served by the node that runs the allocation. */
async function checks(call: ChecksCall): Promise<Outcome> {
  const args = { ...call.read(), AllocID: call.params.id };
  const reply = await call.services.rpc.call(ClientAllocations_Checks, args, call);
  return json(reply.Results ?? {});
}
