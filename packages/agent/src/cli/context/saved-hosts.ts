// SPDX-License-Identifier: MPL-2.0
// The SSH destinations of a cluster's machines. They are kept with the CLI's context and never in the cluster, where a
// compromised node could choose where its operator logs in.

import { join } from 'node:path';
import { DecodeError, decode, list, type Static, str, struct } from '@serai/api';
import { joinHostPort, writeFileAtomic } from '#base';
import { readContextFile } from './saved-context.ts';

const fileName = 'machines.json';
/** Maximum size in bytes of the file, enough for thousands of machines. */
const maxFileBytes = 1_048_576;

const SavedHost = struct('SavedHost', {
  destination: str,
  /** The ID of its server, or else of its node. */
  id: str,
  /** For a server, the IP address that the destination led to. The one that it advertises may be private. */
  serverAddress: str,
});
type SavedHost = Static<typeof SavedHost>;

/** Reads the machines that "serai machine" has logged in to. A missing or corrupt file counts as empty. */
export function readSavedHosts(directory: string): readonly SavedHost[] {
  try {
    return (
      decode(list(SavedHost), JSON.parse(readContextFile(join(directory, fileName), maxFileBytes) ?? '[]')) ??
      []
    );
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof DecodeError) return [];
    throw error;
  }
}

/** Saves machines, and keeps the earlier ones whose IDs are among `members`. */
export async function saveHosts(
  directory: string,
  hosts: readonly SavedHost[],
  members: readonly string[],
): Promise<void> {
  const kept = readSavedHosts(directory).filter(
    (old) =>
      members.includes(old.id) &&
      !hosts.some(({ id, destination }) => id === old.id || destination === old.destination),
  );
  const text = `${JSON.stringify([...kept, ...hosts], null, 2)}\n`;
  await writeFileAtomic(join(directory, fileName), text, { directoryMode: 0o700 });
}

/** Returns the servers' addresses as this machine reached them, in the form of RPC addresses. */
export const savedServerAddresses = (directory: string): string[] =>
  readSavedHosts(directory).flatMap(({ serverAddress }) =>
    serverAddress ? [joinHostPort(serverAddress, 0)] : [],
  );
