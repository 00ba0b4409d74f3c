// SPDX-License-Identifier: MPL-2.0
// The `operator gossip keyring` commands.

import { ApiError, type GossipKeyring, routes } from '@serai/api';
import { UsageError } from '#base';
import type { ApiFlag } from '../../api-flags.ts';
import { type CommandContext, defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import type { FlagSpec, FlagSpecs, Flags } from '../../flags.ts';
import { newGossipKey } from '../../gossip-key.ts';
import { confirmUnnamedLoss, guardFlags } from '../../guard.ts';
import { formatList } from '../../output/ui.ts';

/** The hidden `-type` flag of the gossip keyring commands, accepted because some tutorials use it. */
const gossipTypeFlag = {
  type: { kind: 'text', hint: 'server', help: 'Only servers have gossip keys.', hidden: true },
} satisfies FlagSpecs;

/** Hidden CLI flags of the gossip keyring commands: `-key=<key>` instead of the positional key, and `-type=server`. */
const gossipKeyFlags = {
  ...gossipTypeFlag,
  key: { kind: 'text', hint: 'key', help: 'The key, instead of an argument.', hidden: true },
} satisfies FlagSpecs;

/** Returns the gossip key from the single argument or from `-key`. */
function gossipKeyArgument(flags: Flags<'key' | 'type'>, args: readonly string[]): string {
  const keys = [...args, ...(flags.text('key') === '' ? [] : [flags.text('key')])];
  const [key] = keys;
  if (key === undefined || keys.length !== 1)
    throw new UsageError('this command takes one argument: the key, in base64');
  requireServerType(flags);
  return key;
}

/** Throws unless `-type` is unset or `server`, since only servers have gossip keys. */
function requireServerType(flags: Flags<'type'>): void {
  const type = flags.text('type');
  if (type === '' || type === 'server') return;
  throw new UsageError(
    `gossip keys are for servers; ${type === 'client' ? 'clients do not participate in gossip' : `there is no type ${JSON.stringify(type)}`}`,
  );
}

const progress = {
  install: 'Installing new gossip encryption key...',
  use: 'Changing primary gossip encryption key...',
  remove: 'Removing gossip encryption key...',
} as const;
const changes = {
  install: routes.agent.keyringInstall,
  use: routes.agent.keyringUse,
  remove: routes.agent.keyringRemove,
} as const;

/** An operation on the gossip keyring: install, use or remove. */
type GossipKeyOperation = keyof typeof changes;

/** Installs, activates or removes a gossip key on all servers, printing a progress line. */
async function changeGossipKey(
  context: CommandContext,
  client: Api['client'],
  change: { readonly operation: GossipKeyOperation; readonly key: string },
): Promise<GossipKeyring> {
  const { operation, key } = change;
  context.ui.output(`==> ${progress[operation]}`);
  const response = client.value(changes[operation], { body: { Key: key } });
  return await attempting(`error: could not ${operation} the key`, response);
}

/** Fetches the gossip keys of all servers. */
async function listGossipKeys(client: Api['client']): Promise<GossipKeyring> {
  return await attempting('error: could not list the keys', client.value(routes.agent.keyringList, {}));
}

/** Runs one gossip key operation as a command and prints the result. Returns the exit code. */
async function runGossipKeyChange(
  context: CommandContext,
  flags: Flags<ApiFlag>,
  change: { readonly operation: GossipKeyOperation; readonly key: string },
): Promise<number> {
  const { client } = connect(context, flags);
  const { NumNodes: servers } = await changeGossipKey(context, client, change);
  context.ui.output(`Done on ${servers} of ${servers} servers`);
  return 0;
}

/** The `serai operator gossip keyring generate` command. */
export const generate = defineCommand({
  usage: 'operator gossip keyring generate',
  help: 'Generates a gossip encryption key, 32 random bytes in base64, for server { encrypt = "…" }.',
  flags: {},
  usesApi: false,
  run: async (context, _flags, args) => {
    exactArgs(args, 0, '');
    context.ui.output(newGossipKey().reveal());
    return 0;
  },
});

/** The `serai operator gossip keyring list` command. */
export const list = defineCommand({
  usage: 'operator gossip keyring list [options]',
  help: `
Lists the gossip keys, with the number of servers that have each key and that use it as their primary key. These
numbers differ during a rotation.`,
  flags: gossipTypeFlag,
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    if (flags.text('type') === 'client') {
      context.ui.output('Clients do not participate in gossip and have no gossip keys');
      return 0;
    }
    requireServerType(flags);
    const { client } = connect(context, flags);
    context.ui.output('==> Gathering installed encryption keys...');
    const {
      Keys: keys,
      PrimaryKeys: primary,
      NumNodes: servers,
      Messages: notes,
    } = await listGossipKeys(client);
    const rows = Object.entries(keys ?? {}).map(([key, count]) => [
      key,
      `${count} of ${servers}`,
      `${primary?.[key] ?? 0} of ${servers}`,
    ]);
    context.ui.output(formatList([['Key', 'Installed', 'In Use'], ...rows]));
    for (const [name, note] of Object.entries(notes ?? {})) context.ui.warn(`${name}: ${note}`);
    return 0;
  },
});

/** The `serai operator gossip keyring install` command. */
export const install = defineCommand({
  usage: 'operator gossip keyring install [options] <key>',
  help: `
Installs a gossip key on all servers. They keep encrypting with the primary key until "operator gossip keyring use"
changes it.`,
  flags: gossipKeyFlags,
  usesApi: true,
  flagsAnywhere: true,
  run: (context, flags, args) =>
    runGossipKeyChange(context, flags, { operation: 'install', key: gossipKeyArgument(flags, args) }),
});

/** The `serai operator gossip keyring use` command. */
export const use = defineCommand({
  usage: 'operator gossip keyring use [options] <key>',
  help: 'Makes a gossip key the primary key on all servers. It must already be installed on all of them.',
  flags: gossipKeyFlags,
  usesApi: true,
  flagsAnywhere: true,
  run: (context, flags, args) =>
    runGossipKeyChange(context, flags, { operation: 'use', key: gossipKeyArgument(flags, args) }),
});

/** The `serai operator gossip keyring remove` command. */
export const remove = defineCommand({
  usage: 'operator gossip keyring remove [options] <key>',
  help: `
Removes a gossip key from all servers. If it is the primary key, the most recently installed key replaces it, provided
that all servers have that key. Otherwise, the primary key cannot be removed.`,
  flags: gossipKeyFlags,
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    const key = gossipKeyArgument(flags, args);
    const { client } = connect(context, flags);
    const successor = nextPrimaryKey(key, await listGossipKeys(client));
    if (successor !== undefined) await changeGossipKey(context, client, { operation: 'use', key: successor });
    const { NumNodes: servers } = await changeGossipKey(context, client, { operation: 'remove', key });
    context.ui.output(`Done on ${servers} of ${servers} servers`);
    return 0;
  },
});

/**
 * Returns the gossip key that replaces a primary key being removed: the newest other key, if all servers have it.
 * Servers list keys by age.
 */
export function nextPrimaryKey(
  key: string,
  { Keys, PrimaryKeys, NumNodes }: GossipKeyring,
): string | undefined {
  if ((PrimaryKeys?.[key] ?? 0) === 0) return undefined;
  const newest = Object.entries(Keys ?? {}).findLast(([each]) => each !== key);
  return newest?.[1] === NumNodes ? newest[0] : undefined;
}

/** The `serai operator gossip keyring rotate` command. */
export const rotate = defineCommand({
  usage: 'operator gossip keyring rotate [options]',
  help: `
Rotates the gossip key: generates a key, installs it on all servers, makes it primary and removes all others. It is
safe to interrupt and rerun, because it first cleans up an unfinished rotation. Servers that are offline get the new
key from the others when they return. With a management token and only this region's servers in the pool, the key travels
over mTLS, which locks out whoever has the old one. Otherwise you are asked first, and a script needs -yes.`,
  flags: guardFlags,
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const { client } = connect(context, flags);
    const run = async (steps: readonly KeyStep[]): Promise<void> => {
      for (const step of steps) {
        const { NumNodes: servers } = await changeGossipKey(context, client, step);
        context.ui.output(`    ${servers} of ${servers} servers`);
      }
    };
    const done = 'All servers use the new key. If their configuration sets "encrypt", update it.';
    const direct = await client.value(routes.pki.replaceGossipKey, {}).catch(async (error: unknown) => {
      if (!(error instanceof ApiError)) throw error;
      const loss = `Whoever has the old key can read the new one, because it can't be sent over mTLS: ${error.text}`;
      await confirmUnnamedLoss(context, [loss], flags.bool('yes'));
    });
    if (direct) {
      context.ui.output(
        `==> ${progress.install}\n    ${direct.Servers} of ${direct.Servers} servers\n${done}`,
      );
      return 0;
    }
    await run(stepsToOneKey(await listGossipKeys(client)));
    const old = Object.keys((await listGossipKeys(client)).Keys ?? {});
    const key = newGossipKey().reveal();
    await run([
      { operation: 'install', key },
      { operation: 'use', key },
      ...old.map((each) => ({ operation: 'remove', key: each }) as const),
    ]);
    context.ui.output(done);
    return 0;
  },
});

/** One operation of a gossip key rotation. */
interface KeyStep {
  readonly operation: GossipKeyOperation;
  readonly key: string;
}

/** Returns the steps that bring the gossip keyring, even mid-rotation, to one key that all servers have and use. */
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

const byFlag = { install, use, remove } as const;
type KeyFlag = keyof typeof byFlag;

const keyFlag = (help: string): FlagSpec => ({ kind: 'text', hint: 'key', help });

/** The legacy `operator keyring` command, which takes the operation as a flag. */
export const legacy = defineCommand({
  usage: 'operator keyring [options]',
  help: 'Manages the gossip keys of all servers. Prefer "operator gossip keyring".',
  flags: {
    list: { kind: 'bool', help: 'List the keys.' },
    install: keyFlag('Install this key on all servers.'),
    use: keyFlag('Make this key the primary key on all servers.'),
    remove: keyFlag('Remove this key from all servers.'),
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const operations = (Object.keys(byFlag) as KeyFlag[]).filter((name) => flags.text(name) !== '');
    const [name] = operations;
    if (operations.length + (flags.bool('list') ? 1 : 0) !== 1)
      throw new UsageError('specify one of -list, -install, -use and -remove');
    const newer = flags.withDefaults(gossipKeyFlags);
    if (name === undefined) return await list.run(context, newer, []);
    return await byFlag[name].run(context, newer, [flags.text(name)]);
  },
});
