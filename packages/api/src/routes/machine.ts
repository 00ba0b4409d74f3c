// SPDX-License-Identifier: MPL-2.0

import { MachineStatus } from '../objects/machine.ts';
import { Machine_List, Machine_Reboot, RebootMachinesBody } from '../rpc/machine.ts';
import { list } from '../schema.ts';
import { routeGroup } from './declare.ts';
import { forward } from './forward.ts';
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
  /** Serai extension: plans or starts a reboot of machines, one at a time. */
  reboot: forward({
    by: Machine_Reboot,
    path: '/v1/machines/reboot',
    request: body(RebootMachinesBody),
    response: json(Machine_Reboot.reply),
    args: ({ body }) => body,
  }),
});
