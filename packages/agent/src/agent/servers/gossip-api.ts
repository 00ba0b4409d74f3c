// SPDX-License-Identifier: MPL-2.0
// The gossip operations that the HTTP API exposes.

import { type GossipKeyring, make, GossipKeyring as schema } from '@serai/api';
import { AppError } from '#base';
import { type Gossip, GossipKey, type KeyReport } from '#gossip';
import type { AgentPool } from '#http';
import { gossipKeyId } from '#server';

export function poolDoor(gossip: Gossip): AgentPool {
  return {
    join: async (addresses) => {
      try {
        const { joined, failures } = await gossip.join(addresses);
        return { joined, error: withHint(failures.join('; ')) };
      } catch (error) {
        return { joined: 0, error: AppError.from(error).message };
      }
    },
    forceLeave: async (name, options) => {
      // Who isn't there has left: clients clean up without looking first. The command looks.
      if (gossip.members().some((member) => member.name === name)) await gossip.forceLeave(name, options);
    },
    keyring: async (operation, text) => {
      const isRead = operation === 'list' || operation === 'ids';
      const key = isRead ? undefined : GossipKey.fromText(text);
      const report = await gossip.keys.run(isRead ? 'list' : operation, key);
      const failure = failureOf(report);
      if (failure !== undefined) throw new AppError('internal', failure);
      return keyringOf(report, operation === 'ids' ? gossipKeyId : (text) => text);
    },
  };
}

/** Each server that was given no gossip key has one of its own. */
function withHint(text: string): string {
  if (!text.includes('No installed keys could decrypt')) return text;
  return `${text}. The servers have different gossip keys: "operator gossip keyring list" there shows the key that "operator gossip keyring install" and "use" take here`;
}

/** With Nomad's beginning, and what Nomad keeps to itself: which server, and why. */
function failureOf({ members, answered, silent, problems }: KeyReport): string | undefined {
  const reasons = [...problems].map(([name, text]) => `${name}: ${text}`);
  if (reasons.length > 0)
    return `${reasons.length}/${members} nodes reported failure (${reasons.join('; ')})`;
  if (answered < members)
    return `${answered}/${members} nodes reported success; no answer from ${silent.join(', ')}: if it is gone, try again once it is shown as failed`;
  return undefined;
}

function keyringOf(
  { members, notes, keys, primary }: KeyReport,
  named: (key: string) => string,
): GossipKeyring {
  const byName = (counts: ReadonlyMap<string, number>): Record<string, number> =>
    Object.fromEntries([...counts].map(([key, count]) => [named(key), count]));
  return make(schema, {
    Messages: Object.fromEntries(notes),
    Keys: byName(keys),
    NumNodes: members,
    PrimaryKeys: byName(primary),
  });
}
