// SPDX-License-Identifier: MPL-2.0

import type { GossipKeyring } from '@serai/api';
import { newGossipKey } from '#bootstrap';
import type { Command } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { changeKey, type KeyChange, listKeys } from './key-change.ts';

export const command: Command = {
  usage: 'operator gossip keyring rotate [options]',
  help: `
Replaces the gossip key of all servers: makes a new one, installs it everywhere, uses it, and removes all others. It may be
interrupted at any point, and run again: what an earlier rotation left half done is put in order first. Servers that are away
meanwhile get the new key from the others when they are back.`,
  flags: {},
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const { client } = connect(context, flags);
    const run = async (steps: readonly KeyStep[]): Promise<void> => {
      for (const step of steps) {
        const { NumNodes: servers } = await changeKey(context, client, step);
        context.ui.output(`    ${servers} of ${servers} servers`);
      }
    };
    await run(stepsToOneKey(await listKeys(client)));
    const old = Object.keys((await listKeys(client)).Keys ?? {});
    const key = newGossipKey().reveal();
    await run([
      { operation: 'install', key },
      { operation: 'use', key },
      ...old.map((each) => ({ operation: 'remove', key: each }) as const),
    ]);
    context.ui.output(
      'All servers use the new key. Write it into their configuration if "encrypt" stands there.',
    );
    return 0;
  },
};

export interface KeyStep {
  readonly operation: KeyChange;
  readonly key: string;
}

/** From any state between two steps of a rotation to one key that all servers have and use. */
export function stepsToOneKey({ Keys, PrimaryKeys, NumNodes: servers }: GossipKeyring): KeyStep[] {
  const keys = Object.entries(Keys ?? {});
  const [most] = Object.entries(PrimaryKeys ?? {}).toSorted((a, b) => b[1] - a[1]);
  if (!most) return [];
  const [key, users] = most;
  const steps: KeyStep[] = [];
  if ((Keys?.[key] ?? 0) < servers) steps.push({ operation: 'install', key });
  if (users < servers) steps.push({ operation: 'use', key });
  for (const [other] of keys) if (other !== key) steps.push({ operation: 'remove', key: other });
  return steps;
}
