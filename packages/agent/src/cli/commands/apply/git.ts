// SPDX-License-Identifier: MPL-2.0
// The `serai git` commands.

import { resolve } from 'node:path';
import { GitCompose, type GitSource, GitSourceSpec, isGitCommitOpen, make, routes } from '@serai/api';
import { UsageError } from '#base';
import { type CommandContext, defineCommand, incompleteExitCode } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { formatAge } from '../../output/format.ts';
import { formatKeyValue, formatList } from '../../output/ui.ts';
import { commitTable, composeRows, followCommit, printCommitLog } from './git-commits.ts';
import {
  rotateWebhookFlag,
  setWebhook,
  type WebhookChange,
  webhookChange,
  webhookFlag,
  webhookText,
} from './git-webhook.ts';

/** Maximum size in bytes of a file with a Git source's keys or password. */
const maxKeyFileBytes = 65_536;

const settingFlags = {
  url: {
    kind: 'text',
    hint: 'url',
    help: 'The repository: https://host/path, ssh://user@host/path or user@host:path.',
  },
  branch: {
    kind: 'text',
    hint: 'name',
    help: "Branch to follow. Defaults to the repository's default branch.",
  },
  path: {
    kind: 'text',
    hint: 'directory',
    help: 'Directory in the repository to apply. Defaults to its root.',
  },
  interval: { kind: 'duration', help: 'Time between two syncs. Defaults to 1m.' },
  prune: { kind: 'bool', help: 'Remove what the source created and no longer declares.' },
  paused: { kind: 'bool', help: 'Stop syncing. -paused=false resumes.' },
  policy: { kind: 'list', hint: 'name', help: "ACL policy of the source's token." },
  management: {
    kind: 'bool',
    help: 'Give the source a management token, which namespace and policy files need.',
  },
  username: { kind: 'text', hint: 'name', help: 'User name for HTTP.' },
  'password-file': {
    kind: 'text',
    hint: 'file',
    help: 'File with the password or access token for HTTP, or "-" for standard input.',
  },
  'repository-ca': {
    kind: 'text',
    hint: 'file',
    help: 'PEM file of the CA that signed the Git server’s certificate.',
  },
  'ssh-key': { kind: 'text', hint: 'file', help: 'Private SSH key without a passphrase.' },
  'known-hosts': { kind: 'text', hint: 'file', help: 'Keys of the SSH server, as ssh-keyscan prints them.' },
  signers: {
    kind: 'text',
    hint: 'file',
    help: 'SSH or armored OpenPGP public keys. Only commits that one of them signed are applied.',
  },
  'compose-file': {
    kind: 'list',
    hint: 'path',
    help: 'Compose file, relative to -path. Repeat it to merge files. Default: compose.yaml or docker-compose.yml, and its override file.',
  },
  'env-file': {
    kind: 'list',
    hint: 'path',
    help: 'Env file of the Compose project, relative to -path. Not even .env is read by default.',
  },
  profile: { kind: 'list', hint: 'name', help: 'Include the services of this Compose profile; * for all.' },
  'project-name': {
    kind: 'text',
    hint: 'name',
    help: "Name of the Compose project. Default: the name in the file, or else its directory's or repository's.",
  },
  'build-node': {
    kind: 'text',
    hint: 'name',
    help: 'Node that builds the Compose services that have "build".',
  },
} satisfies FlagSpecs;

const textFlags = { url: 'URL', branch: 'Branch', path: 'Path', username: 'Username' } as const;
const boolFlags = { prune: 'Prune', paused: 'Paused', management: 'Management' } as const;
const fileFlags = {
  'password-file': 'Password',
  'repository-ca': 'CACertPEM',
  'ssh-key': 'SSHKey',
  'known-hosts': 'KnownHosts',
  signers: 'Signers',
} as const;

const composeFlags = ['compose-file', 'env-file', 'profile', 'project-name', 'build-node'] as const;

/** Returns Compose settings with the flags that were given. An empty value clears one. */
function composeSettings(flags: Flags<keyof typeof settingFlags>, before = make(GitCompose, {})): GitCompose {
  const listed = (flag: 'compose-file' | 'env-file' | 'profile'): string[] =>
    flags.list(flag).filter(Boolean);
  return {
    ...before,
    ...(flags.has('compose-file') && { Files: listed('compose-file') }),
    ...(flags.has('env-file') && { EnvFiles: listed('env-file') }),
    ...(flags.has('profile') && { Profiles: listed('profile') }),
    ...(flags.has('project-name') && { ProjectName: flags.text('project-name') }),
    ...(flags.has('build-node') && { BuildNode: flags.text('build-node') }),
  };
}

/** Returns the settings whose flags were given. An empty file name clears a setting, except a credential. */
async function givenSettings(
  context: CommandContext,
  flags: Flags<keyof typeof settingFlags | 'namespace'>,
  before?: GitSource,
): Promise<Partial<GitSourceSpec>> {
  const given = <Name extends keyof typeof settingFlags>(table: Readonly<Record<Name, string>>) =>
    (Object.entries(table) as [Name, string][]).filter(([flag]) => flags.has(flag));
  for (const flag of ['password-file', 'ssh-key'] as const)
    if (flags.has(flag) && flags.text(flag) === '')
      throw new UsageError(
        `-${flag} needs a file. To remove a stored credential, delete the source and create it again`,
      );

  const read = async (path: string): Promise<string> => {
    if (path === '') return '';
    const text = (
      await context.readInput(path === '-' ? path : resolve(context.cwd, path), maxKeyFileBytes)
    ).trim();
    if (text === '') throw new UsageError(`${JSON.stringify(path)} is empty`);
    return text;
  };
  const Compose = composeSettings(flags, before?.Compose);
  return {
    ...(composeFlags.some((flag) => flags.has(flag)) && { Compose }),
    ...(flags.has('policy') && { Policies: flags.list('policy'), Management: false }),
    ...(flags.bool('management') && !flags.has('policy') && { Policies: null }),
    ...(flags.has('interval') && { Interval: flags.durationMs('interval') * 1e6 }),
    ...(flags.has('namespace') && { Namespace: flags.text('namespace') }),
    ...Object.fromEntries([
      ...given(textFlags).map(([flag, field]) => [field, flags.text(flag)]),
      ...given(boolFlags).map(([flag, field]) => [field, flags.bool(flag)]),
      ...(await Promise.all(
        given(fileFlags).map(async ([flag, field]) => [field, await read(flags.text(flag))]),
      )),
    ]),
  };
}

function nameOf(args: readonly string[]): { params: { name: string } } {
  exactArgs(args, 1, 'the name of the source');
  return { params: { name: args[0] ?? '' } };
}

async function save(
  context: CommandContext,
  api: Api,
  input: { params: { name: string }; body: GitSourceSpec },
  webhook: WebhookChange | undefined,
): Promise<number> {
  const { client } = api;
  await client.value(routes.gitSources.put, input);
  context.ui.output(`Saved Git source "${input.params.name}"`);
  if (webhook) await setWebhook(context, api, { params: input.params, body: webhook });
  return input.body.Paused ? 0 : await syncAndShow(context, client, { params: input.params });
}

/** Syncs a Git source, follows the release of its newest commit, prints the result and returns the exit code. */
async function syncAndShow(
  context: CommandContext,
  client: Api['client'],
  input: { params: { name: string }; query?: { retry?: boolean; accept?: string } },
): Promise<number> {
  return show(
    context,
    await followCommit(context, client, await client.value(routes.gitSources.sync, input)),
  );
}

const short = (commit: string): string => commit.slice(0, 12) || 'none';

function stateOf({ Paused, Error: error, Held, Undeployed, AppliedCommit, Commits }: GitSource): string {
  const [newest] = Commits ?? [];
  if (Paused) return 'paused';
  if (newest && (isGitCommitOpen(newest) || newest.State === 'blocked')) return newest.State;
  if (error !== '') return 'failing';
  if (AppliedCommit === '') return 'pending';
  if (Held?.length) return 'held';
  return Undeployed?.length ? 'degraded' : 'synced';
}

/** Prints a source and returns the exit code for its last sync. */
function show({ ui, clock }: CommandContext, source: GitSource): number {
  const age =
    source.AppliedCommit === '' ? '' : ` (${formatAge(Date.parse(source.AppliedAt), clock.nowMs())})`;
  ui.output(
    formatKeyValue([
      ['Name', source.Name],
      ['Namespace', source.Namespace],
      ['URL', source.URL],
      ['Branch', source.Branch || '(default)'],
      ['Path', source.Path || '/'],
      ['Interval', `${source.Interval / 1e9}s`],
      ...(source.Commits?.length ? composeRows(source) : [['Prune', String(source.Prune)] as const]),
      ['Permissions', source.Policies?.join(', ') || 'management'],
      ['Webhook', webhookText(source)],
      ['Signed Only', String(source.Signers !== '')],
      ['Applied Commit', `${short(source.AppliedCommit)}${age}`],
      ['Status', stateOf(source)],
    ]),
  );
  if (source.Commits?.length) ui.output(`\n${commitTable(source.Commits, clock.nowMs())}`);
  if ((source.Commits?.at(-1)?.Number ?? 1) > 1) ui.output('Older commits are not kept.');
  for (const text of source.Held ?? []) ui.output(`Held: ${text}`);
  for (const text of source.Undeployed ?? []) ui.warn(`Not deployed: ${text}`);
  for (const text of source.Warnings ?? []) ui.warn(`Warning: ${text}`);
  if (source.Error !== '') ui.error(source.Error);
  if (source.Error !== '') return 1;
  return source.Held?.length || source.Undeployed?.length ? incompleteExitCode : 0;
}

/** The `serai git create` command. */
export const create = defineCommand({
  usage: 'git create [options] -url=<url> -policy=<name> <name>',
  help: `
Makes the cluster follow a Git repository: the leader applies its files as "serai apply" does, at every interval, with an
ACL token of the source's own. -namespace applies to objects that name none. Needs a management token.

A directory with a Compose file and no job files is released as "compose up" does, once for each new commit. So is any
directory if the source has one of the Compose flags.

Credentials are stored encrypted and never shown again. The exit code is that of "git sync"; the source is kept if its first sync fails.`,
  flags: { ...settingFlags, ...webhookFlag },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    const named = nameOf(args);
    const api = connect(context, flags);
    const body = make(GitSourceSpec, { Namespace: api.namespace, ...(await givenSettings(context, flags)) });
    return save(context, api, { ...named, body }, webhookChange(flags));
  },
});

/** The `serai git update` command. */
export const update = defineCommand({
  usage: 'git update [options] <name>',
  help: 'Changes the given settings of a Git source and syncs it. A new -url discards its password and SSH key. A change of only its webhook causes no sync.',
  flags: { ...settingFlags, ...webhookFlag, ...rotateWebhookFlag },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    const named = nameOf(args);
    const api = connect(context, flags);
    const before = await api.client.value(routes.gitSources.get, named);
    const given = await givenSettings(context, flags, before);
    const webhook = webhookChange(flags, flags.bool('rotate-webhook'), before);
    const { Namespace = before.Namespace, ...others } = given;
    if (webhook && Namespace === before.Namespace && Object.keys(others).length === 0) {
      await setWebhook(context, api, { ...named, body: webhook });
      return 0;
    }

    const blank = make(GitSourceSpec, {});
    const kept = Object.fromEntries(Object.entries(before).filter(([field]) => field in blank));
    return save(context, api, { ...named, body: { ...blank, ...kept, ...given } }, webhook);
  },
});

/** The `serai git status` command. */
export const status = defineCommand({
  usage: 'git status [options] [<name>]',
  help: `
Lists the Git sources of all readable namespaces, or shows one with the result of its last sync, and the latest commits
of its Compose project.`,
  flags: {
    ...dataFlags,
    log: {
      kind: 'text',
      hint: 'commit',
      help: 'Print the build log of this commit, or with "latest" of the newest. Needs read-logs.',
    },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    if (flags.has('log') && (flags.has('json') || flags.has('t')))
      throw new UsageError("-log can't be combined with -json or -t");
    const { client, namespace, namespaceGiven } = connect(context, flags);
    if (args.length > 0 || flags.has('log')) {
      const value = await client.value(routes.gitSources.get, nameOf(args));
      if (flags.has('log')) return await printCommitLog(context, client, value, flags.text('log'));
      if (!(await printData(context, flags, { value, schema: schemaOf(routes.gitSources.get) })))
        show(context, value);
      return 0;
    }
    const value =
      (await client.value(routes.gitSources.list, {
        options: { namespace: namespaceGiven ? namespace : '*' },
      })) ?? [];
    if (await printData(context, flags, { value, schema: schemaOf(routes.gitSources.list) })) return 0;
    const rows = value.map((each) => [
      each.Name,
      each.Namespace,
      each.URL,
      short(each.AppliedCommit),
      stateOf(each),
    ]);
    context.ui.output(
      rows.length === 0
        ? 'No Git sources found'
        : formatList([['Name', 'Namespace', 'URL', 'Commit', 'Status'], ...rows]),
    );
    return 0;
  },
});

/** The `serai git sync` command. */
export const sync = defineCommand({
  usage: 'git sync [options] <name>',
  help: `
Fetches and applies a Git source now, without waiting for deployments. Exits with 1 if that fails, and with 2 if the
source is degraded or held.

For a Compose project, it also tries a failed commit again, and prints the log until the release has ended. It exits with
1 if the commit fails, is blocked or has to wait out an outage. It never undoes a rollback.`,
  flags: {},
  usesApi: true,
  run: async (context, flags, args) => {
    const named = nameOf(args);
    return await syncAndShow(context, connect(context, flags).client, { ...named, query: { retry: true } });
  },
});

/** The `serai git accept` command. */
export const accept = defineCommand({
  usage: 'git accept [options] <name> <commit>',
  help: `
Releases the newest commit of a Git source's Compose project despite what "git status" lists for it: a removed service,
data that stays behind, or a rollback, manual release or shutdown that it undoes. The consent covers only those losses,
and only this commit. The exit code is that of "git sync".`,
  flags: {},
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 2, 'the name of the source and the commit');
    const [name = '', commit = ''] = args;
    if (!/^[0-9a-f]{7,64}$/.test(commit))
      throw new UsageError('the commit must have at least 7 digits of its ID');
    return await syncAndShow(context, connect(context, flags).client, {
      params: { name },
      query: { accept: commit },
    });
  },
});

/** The `serai git delete` command. */
export const remove = defineCommand({
  usage: 'git delete [options] <name>',
  help: 'Deletes a Git source and its ACL token, and stops its build. The objects that it applied stay as they are.',
  flags: {},
  usesApi: true,
  run: async (context, flags, args) => {
    const named = nameOf(args);
    await connect(context, flags).client.value(routes.gitSources.delete, named);
    context.ui.output(`Deleted Git source "${named.params.name}"`);
    return 0;
  },
});
