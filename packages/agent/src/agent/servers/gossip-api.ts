// SPDX-License-Identifier: MPL-2.0
// The gossip operations that the HTTP API exposes.

import { type GossipKeyring, make, GossipKeyring as schema } from '@serai/api';
import { AppError } from '#base';
import { type Gossip, GossipKey, type KeyReport } from '#gossip';
import type { AgentPool } from '#http';
import { gossipKeyId } from '#server';

/** Adapts gossip for the HTTP API: join, force-leave and keyring operations. */
export function gossipApi(gossip: Gossip): AgentPool {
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
      // An unknown member counts as gone, because API clients clean up without checking first. The CLI does check.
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

/** Explains a decryption failure: each server without a configured gossip key generates its own. */
function withHint(text: string): string {
  if (!text.includes('No installed keys could decrypt')) return text;
  return `${text}. The servers have different gossip keys: run "operator gossip keyring list" on the other server, then "operator gossip keyring install" and "use" with its key on this one`;
}

/** Starts like Nomad's message, and adds which servers failed and why. */
function failureOf({ members, answered, silent, problems }: KeyReport): string | undefined {
  const reasons = [...problems].map(([name, text]) => `${name}: ${text}`);
  if (reasons.length > 0)
    return `${reasons.length}/${members} nodes reported failure (${reasons.join('; ')})`;
  if (answered < members)
    return `${answered}/${members} nodes reported success; no answer from ${silent.join(', ')}: if it is down, retry once its status is failed`;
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
