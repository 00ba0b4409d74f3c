// SPDX-License-Identifier: MPL-2.0
// Detects a server that was part of a cluster but whose state was deleted so that it would resync. On a normal start,
// the server that bootstrapped the region would create a second region with the same name.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { embeddedDirectory, managedDirectory } from '#engine';
import { membersFile, parseKnownMembers } from './known-members.ts';

/**
 * Whether a server's stored cluster state has been deleted: it remembers peers, but has no storage engine directory.
 * `directory` is the server's directory within the data directory.
 */
export function hasLostState(directory: string): boolean {
  if ([embeddedDirectory, managedDirectory].some((name) => existsSync(join(directory, name)))) return false;
  try {
    return parseKnownMembers(readFileSync(join(directory, membersFile), 'utf8')).rpc.length > 0;
  } catch {
    return false;
  }
}
