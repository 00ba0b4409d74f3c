// SPDX-License-Identifier: MPL-2.0
// The SSH destinations of a cluster's machines. The cluster stores them. The context has only those that it could not
// take yet, because this CLI is not connected, or because its leader runs the previous release.

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type ApiClient,
  DecodeError,
  decode,
  list,
  type MachineContact,
  routes,
  type Static,
  str,
  struct,
  unlessStatus,
} from '@serai/api';
import { writeFileAtomic } from '#base';
import type { Machine } from '#provision';
import { readContextFile } from '../../context/saved-context.ts';

const fileName = 'machines.json';
/** Maximum size in bytes of the file, enough for thousands of machines. */
const maxFileBytes = 1_048_576;

const KnownHost = struct('KnownHost', {
  destination: str,
  /** The ID of its server, or else of its node. */
  id: str,
  /** For a server, the IP address that the destination led to. */
  serverAddress: str,
});
type KnownHost = Static<typeof KnownHost>;

/** Reads the machines that the cluster has not stored yet. A missing or corrupt file counts as empty. */
export function readPendingHosts(directory: string): readonly KnownHost[] {
  try {
    return (
      decode(list(KnownHost), JSON.parse(readContextFile(join(directory, fileName), maxFileBytes) ?? '[]')) ??
      []
    );
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof DecodeError) return [];
    throw error;
  }
}

/** Keeps the last entry for each machine, and for each destination. */
const withoutReplaced = (hosts: readonly KnownHost[]): KnownHost[] =>
  hosts.filter(
    (host, at) =>
      !hosts.slice(at + 1).some(({ id, destination }) => id === host.id || destination === host.destination),
  );

/** Returns the machines' SSH destinations: those that the cluster stores, and those saved only in the CLI's `directory`. */
export async function knownHosts(client: ApiClient, directory: string): Promise<KnownHost[]> {
  // The previous release lacks this route (404 or 501). A stale read works even if the leader runs that release.
  const stored = await unlessStatus(
    [404, 501],
    client.value(routes.machine.contacts, { options: { stale: true } }),
  );
  const ofCluster = (stored ?? []).map(({ ID, Destination, OperatorHost }) => ({
    destination: Destination,
    id: ID,
    serverAddress: OperatorHost,
  }));
  return withoutReplaced([...readPendingHosts(directory), ...ofCluster]);
}

/** Stores how machines were reached, with the pending ones. What the cluster doesn't take now stays pending. */
export async function rememberMachines(
  client: ApiClient | undefined,
  directory: string,
  machines: readonly Machine[],
): Promise<void> {
  const reached = machines.map(({ host, facts: { agent } }) => ({
    destination: host.name,
    id: agent?.serverId || agent?.nodeId || '',
    serverAddress: (agent?.serverId && host.address) || '',
  }));
  const hosts = withoutReplaced([...readPendingHosts(directory), ...reached]);
  if (hosts.length === 0) return;

  const path = join(directory, fileName);
  const Contacts = hosts.map(toContact);
  const isStored = await client?.value(routes.machine.setContacts, { body: { Contacts } }).then(
    () => true,
    () => false,
  );
  if (isStored) await rm(path, { force: true });
  else await writeFileAtomic(path, `${JSON.stringify(hosts, null, 2)}\n`, { directoryMode: 0o700 });
}

const toContact = ({ id, destination, serverAddress }: KnownHost): MachineContact => ({
  ID: id,
  Destination: destination,
  OperatorHost: serverAddress,
});
