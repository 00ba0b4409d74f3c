// SPDX-License-Identifier: MPL-2.0
import {
  Job_GetServiceRegistrations,
  type routes,
  ServiceRegistration_GetService,
  ServiceRegistration_List,
} from '@serai/api';
import { AppError } from '#base';
import type { HandlersOf } from '../request/call.ts';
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
    // Nomad's servers ignore the parameter, and their unchecked instances must not be taken for healthy ones.
    if (call.query.passing && reply.Services?.some(({ Status }) => Status === undefined))
      throw new AppError('unsupported', "Nomad's servers cannot filter services by health");
    return listed(reply.Services, reply);
  },

  ofJob: async (call) => {
    const args = { ...call.read(), JobID: call.params.id, ...viewOf(call.query) };
    const reply = await call.services.rpc.call(Job_GetServiceRegistrations, args, call);
    return found(reply.Services, reply, 'job not found');
  },
};

function viewOf({ provider, health }: { readonly provider?: string | undefined; readonly health: boolean }): {
  readonly Provider?: string;
  readonly Health?: boolean;
} {
  return { ...(provider ? { Provider: provider } : {}), ...(health ? { Health: true } : {}) };
}
