// SPDX-License-Identifier: MPL-2.0
// The `operator root keyring` commands.

import { parseDuration, type RootKeyMeta, routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { exactArgs, verboseFlag } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import { formatUnixNano, shortId } from '../../output/format.ts';
import { formatList } from '../../output/ui.ts';

/** The `serai operator root keyring list` command. */
export const list = defineCommand({
  usage: 'operator root keyring list [options]',
  help: 'Lists the root keys, which encrypt variables and sign workload identities. Key material is not shown.',
  flags: verboseFlag,
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const keys = (await connect(context, flags).client.value(routes.keyring.list, {})) ?? [];
    context.ui.output(rootKeysText(keys, flags.bool('verbose')));
    return 0;
  },
});

/** Formats root key metadata as a table, newest first. */
function rootKeysText(keys: readonly RootKeyMeta[], verbose: boolean): string {
  const rows = keys
    .toSorted((a, b) => b.CreateTime - a.CreateTime)
    .map((key) => [shortId(key.KeyID, verbose), key.State, formatUnixNano(key.CreateTime)]);
  return formatList([['Key', 'State', 'Create Time'], ...rows]);
}

/** The `serai operator root keyring rotate` command. */
export const rotate = defineCommand({
  usage: 'operator root keyring rotate [options]',
  help: `
Creates a new root key for encryption and signing. Older keys are kept while they are in use. -full re-encrypts
existing data with the new key.`,
  flags: {
    full: { kind: 'bool', help: 'Re-encrypt all existing data with the new key.' },
    'sealing-key': {
      kind: 'bool',
      help: 'First give all servers a new sealing key. Needs a management token.',
    },
    now: { kind: 'bool', help: 'Activate the new key immediately. This is the default.' },
    prepublish: {
      kind: 'text',
      hint: 'duration',
      help: 'Publish the new key to identity verifiers now, and activate it after this time.',
    },
    ...verboseFlag,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const after = flags.has('prepublish') ? parseDuration(flags.text('prepublish')) : 0;
    if (after === undefined || after < 0) throw new UsageError('-prepublish takes a duration, like 24h');
    if (after > 0 && flags.bool('now')) throw new UsageError('-now and -prepublish are mutually exclusive');
    const query = {
      full: flags.bool('full'),
      ...(after > 0 ? { publish_time: context.clock.nowNs() + after } : {}),
    };
    const { client } = connect(context, flags);
    if (flags.bool('sealing-key')) {
      await attempting('Error replacing the sealing key', client.value(routes.pki.replaceSealingKey, {}));
      context.ui.warn(
        "==> All servers have a new sealing key. Back up server/pki/sealing.key from a server's data directory: later snapshots need it.",
      );
    }
    const { Key: key } = await attempting(
      'Error rotating the keyring',
      client.value(routes.keyring.rotate, { query }),
    );
    if (key) context.ui.output(rootKeysText([key], flags.bool('verbose')));
    return 0;
  },
});

/** The `serai operator root keyring remove` command. */
export const remove = defineCommand({
  usage: 'operator root keyring remove [options] <key ID>',
  help: `
Removes an unused root key. The active key cannot be removed, nor can a key that still encrypts data: run "serai
operator root keyring rotate -full" first. Unused keys are also garbage-collected automatically.`,
  flags: {
    force: {
      kind: 'bool',
      help: 'Remove the key even if tasks may have workload identities signed by it. Those become invalid.',
    },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the ID of the key');
    const prefix = args[0] ?? '';
    const { client } = connect(context, flags);
    const keys = (await client.value(routes.keyring.list, {})) ?? [];
    const found = keys.filter(({ KeyID }) => KeyID.startsWith(prefix));
    const [key] = found;
    if (!key || found.length > 1) {
      const why = key ? 'the prefix matches several keys' : 'there is no such key';
      throw new Error(`Cannot remove root key ${JSON.stringify(prefix)}: ${why}`);
    }
    const input = { params: { id: key.KeyID }, query: { force: flags.bool('force') } };
    await attempting('Error removing root key', client.value(routes.keyring.delete, input));
    context.ui.output(`Removed encryption key ${key.KeyID}`);
    return 0;
  },
});
