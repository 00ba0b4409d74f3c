// SPDX-License-Identifier: MPL-2.0
// Decrypts the variables that the ingress's middlewares read.

import { isPasswordEntry, maxBasicAuthUsers } from '#ingress';
import type { StateReader } from '#state';
import type { Keyring } from './keyring.ts';
import { variablePurpose } from './sealed-fields.ts';

/** Returns a variable's items as they are stored, or none if it is missing or can't be decrypted. */
export function storedItems(keyring: Keyring, state: StateReader, key: string): Map<string, string> {
  const row = state.get('variables', key);
  try {
    const items: unknown = row && JSON.parse(keyring.open(row.Sealed, variablePurpose(row)));
    return new Map(Object.entries(items ?? {}).map(([name, value]) => [name, String(value)]));
  } catch {
    // One variable that can't be decrypted closes its own routes, and no others.
    return new Map();
  }
}

/** Returns a variable's items that are password hashes, as `user:hash`. No other item leaves the servers. */
export function variableUsers(keyring: Keyring, state: StateReader, key: string): string[] {
  return [...storedItems(keyring, state, key)]
    .map(([user, hash]) => `${user}:${hash.trim()}`)
    .filter(isPasswordEntry)
    .slice(0, maxBasicAuthUsers);
}
