// SPDX-License-Identifier: MPL-2.0
// Persists a task's Vault token across agent restarts, next to the task's directories and out of its reach.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Secret, writeFileAtomic } from '#base';
import type { TaskPaths } from '#drivers';
import type { TokenLife } from './token-life.ts';

export interface HeldToken extends TokenLife {
  readonly token: Secret;
}

const pathOf = ({ stateDir }: TaskPaths): string => join(stateDir, 'vault-token.json');

export interface TokenRecords {
  store(paths: TaskPaths, held: HeldToken): Promise<void>;
  /** undefined: there is none that can be read */
  load(paths: TaskPaths): Promise<HeldToken | undefined>;
}

export const tokenFiles: TokenRecords = {
  store: (paths, { token, ...life }) =>
    writeFileAtomic(pathOf(paths), JSON.stringify({ ...life, token: token.reveal() })),
  load: loadToken,
};

async function loadToken(paths: TaskPaths): Promise<HeldToken | undefined> {
  try {
    const { token, ...life } = JSON.parse(await readFile(pathOf(paths), 'utf8')) as TokenLife & {
      readonly token: string;
    };
    const numbers = [life.leaseMs, life.firstLeaseMs, life.sinceMs];
    if (typeof token !== 'string' || token === '' || !numbers.every(Number.isFinite)) return undefined;
    return { ...life, token: new Secret(token) };
  } catch {
    return undefined;
  }
}
