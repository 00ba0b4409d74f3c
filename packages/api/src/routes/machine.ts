// SPDX-License-Identifier: MPL-2.0

import { MachineContact, MachineRemovalPlan, MachineStatus, ServerAddresses } from '../objects/machine.ts';
import {
  Machine_Contacts,
  Machine_List,
  Machine_PlanRemoval,
  Machine_Reboot,
  Machine_ServerAddresses,
  Machine_SetContacts,
  RebootMachinesBody,
  SetMachineContactsBody,
} from '../rpc/machine.ts';
import { list } from '../schema.ts';
import { routeGroup } from './declare.ts';
import { forward } from './forward.ts';
import { text } from './query.ts';
import { body, json } from './route.ts';

/** HTTP route declarations for machines. */
export const machineRoutes = routeGroup('machine', {
  /** Serai extension: lists the machines with their versions and pending reboots. */
  list: forward({
    by: Machine_List,
    path: '/v1/machines',
    security: { rate: 'expensive' },
    response: json(list(MachineStatus)),
    result: (reply) => reply.Machines ?? [],
  }),
  /** Serai extension: lists the servers' addresses for peers and for operators. */
  serverAddresses: forward({
    by: Machine_ServerAddresses,
    path: '/v1/machines/server-addresses',
    response: json(list(ServerAddresses)),
    result: (reply) => reply.Servers ?? [],
  }),
  /** Serai extension: lists the machines' SSH destinations. */
  contacts: forward({
    by: Machine_Contacts,
    path: '/v1/machines/contacts',
    response: json(list(MachineContact)),
    result: (reply) => reply.Contacts ?? [],
  }),
  /** Serai extension: stores machines' SSH destinations and addresses for operators. */
  setContacts: forward({
    by: Machine_SetContacts,
    path: '/v1/machines/contacts',
    request: body(SetMachineContactsBody),
    response: json(Machine_SetContacts.reply),
    args: ({ body }) => body,
  }),
  /** Serai extension: says what the removal of a machine involves. */
  planRemoval: forward({
    by: Machine_PlanRemoval,
    path: '/v1/machines/removal',
    query: { machine: text },
    response: json(MachineRemovalPlan),
    args: ({ query }) => ({ Machine: query.machine ?? '' }),
    result: (reply) => reply.Plan,
  }),
  /** Serai extension: plans or starts a reboot of machines, one at a time. */
  reboot: forward({
    by: Machine_Reboot,
    path: '/v1/machines/reboot',
    request: body(RebootMachinesBody),
    response: json(Machine_Reboot.reply),
    args: ({ body }) => body,
  }),
});
