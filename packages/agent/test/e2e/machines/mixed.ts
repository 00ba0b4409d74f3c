// SPDX-License-Identifier: MPL-2.0
// Runs real Nomad agents and Serai agents together, with ACLs: clients of both kinds under servers of either kind, and
// regions that replicate ACLs. `npm run nightly` runs it.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { bothClients } from './mixed/clients.ts';
import { sharedAcls } from './mixed/regions.ts';
import { apart } from './takeover/apart.ts';

const kinds = ['nomad', 'serai'] as const;

await apart(
  { file: import.meta.filename, name: 'Nomad and Serai side by side' },
  async (nomad, directory) => {
    const place = (name: string): string => {
      const path = join(directory, name);
      mkdirSync(path);
      return path;
    };
    for (const kind of kinds)
      await test(`Nomad and Serai clients work with a ${kind} server`, (t) =>
        bothClients(t, { nomad, directory: place(`clients-${kind}`), kind }));
    for (const kind of kinds)
      await test(`a ${kind} region is authoritative for the ACLs of the other region`, (t) =>
        sharedAcls(t, { nomad, directory: place(`regions-${kind}`), kind }));
  },
);
