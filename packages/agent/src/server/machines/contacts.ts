// SPDX-License-Identifier: MPL-2.0
// The addresses and SSH destinations at which operators reach the machines.

import { isIP } from 'node:net';
import {
  Machine_Contacts,
  Machine_ServerAddresses,
  Machine_SetContacts,
  type MachineContact,
} from '@serai/api';
import { AppError, isSshDestination } from '#base';
import { placeOf, placesOf } from '#model';
import { updateMachineContact } from '#state';
import { serverEntries } from '../cluster/server-list.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import type { MachineContext } from './context.ts';
import { listMachines, type Machine } from './machine.ts';

/** Returns the key of a machine's row in `machineContacts`. */
export const contactId = ({ serverId, nodeId }: Machine): string => serverId ?? nodeId ?? '';

/** Returns the RPC endpoints that read and store how operators reach the machines. */
export function contactEndpoints(context: MachineContext): readonly Endpoint[] {
  const { store, writes, options } = context;
  return [
    endpoint(Machine_ServerAddresses, (_args, { guard }) => {
      const isManager = guard.allows({ on: 'management' });
      // Any ACL token may list the servers. Other callers, such as tasks, are denied.
      if (options.acl.enabled && !isManager && guard.caller.kind !== 'token')
        guard.demand({ on: 'management' });
      const Servers = serverEntries(context)
        .toSorted((a, b) => Number(b.status === 'alive') - Number(a.status === 'alive'))
        .map(({ id, address: Address }) => {
          const { OperatorHost = '', Hosts = [] } = store.snapshot().get('machineContacts', id) ?? {};
          return { Address, OperatorHost, OtherHosts: Hosts };
        });
      return { Servers, ...queryMetaAt(store.index) };
    }),

    endpoint(Machine_Contacts, () => {
      const state = store.snapshot();
      const machines = listMachines(context).sort((a, b) =>
        a.name.localeCompare(b.name, 'en', { numeric: true }),
      );
      const Contacts = machines.flatMap((machine) => {
        const ID = contactId(machine);
        const { Destination = '', OperatorHost = '' } = state.get('machineContacts', ID) ?? {};
        return Destination === '' ? [] : { ID, Destination, OperatorHost };
      });
      return { Contacts, ...queryMetaAt(store.index) };
    }),

    endpoint(Machine_SetContacts, async ({ Contacts }) => {
      const given = new Map((Contacts ?? []).map((each) => [each.ID, validated(each)]));
      const machines = listMachines(context);
      const { index } = await writes.write('store machine contacts', (tx) => {
        for (const machine of machines) {
          const id = contactId(machine);
          const contact = given.get(id);
          if (!contact) continue;
          const OperatorHost = widerHost(contact.OperatorHost, tx.get('machineContacts', id)?.OperatorHost);
          const { name: Name, nodeId: NodeID = '', serverId: ServerID = '' } = machine;
          updateMachineContact(tx, id, {
            Name,
            NodeID,
            ServerID,
            Destination: contact.Destination,
            OperatorHost,
          });
        }
      });
      return { Index: index };
    }),
  ];
}

/** A login through a jump host shows no address, and one from a private network shows one that others may not reach. */
function widerHost(seen: string, stored = ''): string {
  const isPublic = (host: string): boolean => host !== '' && placeOf(placesOf([], []), host) === 'internet';
  return seen === '' || (isPublic(stored) && !isPublic(seen)) ? stored : seen;
}

function validated(contact: MachineContact): MachineContact {
  if (!isSshDestination(contact.Destination))
    throw new AppError('invalid', 'Destination must be host, user@host or ssh://user@host:port');
  if (contact.OperatorHost !== '' && isIP(contact.OperatorHost) === 0)
    throw new AppError('invalid', 'OperatorHost must be an IP address');
  return contact;
}
