// SPDX-License-Identifier: MPL-2.0
// Reads a backup target's credentials and the recovery key. None of them is a flag's value, which `ps` would show.

import { join, resolve } from 'node:path';
import { BackupTargetSpec, make } from '@serai/api';
import { checkNodeTarget, checkTarget, parseRecoveryKey, targetKind } from '#backup';
import { type Secret, UsageError } from '#base';
import type { CommandContext } from '../../command.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';

/** The flag that names the file with the recovery key. */
export const recoveryKeyFlag = {
  'key-file': {
    kind: 'text',
    hint: 'path',
    help: 'File with the recovery key, or - for standard input. Default: SERAI_RECOVERY_KEY.',
  },
} as const satisfies FlagSpecs;

/** The flags with which a backup target is reached. */
export const targetFlags = {
  'ssh-key': { kind: 'text', hint: 'path', help: 'For SFTP: a private key without a passphrase.' },
  'known-hosts': {
    kind: 'text',
    hint: 'path',
    help: 'For SFTP: a file with the host key of the target. Default: ~/.ssh/known_hosts.',
  },
  's3-ca-file': {
    kind: 'text',
    hint: 'path',
    help: 'For S3: the CA that signed the certificate of the endpoint.',
  },
} as const satisfies FlagSpecs;

/** The forms of a backup target, for help texts. */
export const targetHelp = `    s3:https://host/bucket/path  set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY
                                 and, if needed, AWS_DEFAULT_REGION
    sftp:user@host:/path         pass -ssh-key; with a port, write
                                 sftp://user@host:2222//path
    /mnt/backups                 mount it at this path on every machine`;

/** Maximum size in bytes of a backup target's key, known hosts or CA file. Larger files are rejected. */
const maxCredentialBytes = 128 * 1024;

/** Returns a target with its credentials, from the environment and the files that the flags name. */
export async function readTarget(
  context: CommandContext,
  flags: Flags<keyof typeof targetFlags>,
  URL: string,
): Promise<BackupTargetSpec> {
  const { env, cwd } = context;
  const kind = targetKind(URL);
  const read = async (path: string): Promise<string> =>
    path === '' ? '' : await context.readInput(resolve(cwd, path), maxCredentialBytes);
  const usesKnownHosts = kind === 'sftp' && flags.has('ssh-key');
  const knownHosts =
    flags.text('known-hosts') || (usesKnownHosts ? join(env['HOME'] ?? '', '.ssh/known_hosts') : '');
  return checkTarget(
    make(BackupTargetSpec, {
      URL,
      ...(kind === 's3' && {
        AccessKeyID: env['AWS_ACCESS_KEY_ID'] ?? '',
        SecretAccessKey: env['AWS_SECRET_ACCESS_KEY'] ?? '',
        S3Region: env['AWS_DEFAULT_REGION'] ?? env['AWS_REGION'] ?? '',
      }),
      CACertPEM: await read(flags.text('s3-ca-file')),
      SSHPrivateKey: await read(flags.text('ssh-key')),
      SSHKnownHosts: await read(knownHosts),
    }),
  );
}

/** The flags that give nodes their own way to the target. */
export const nodeTargetFlags = {
  'node-target': {
    kind: 'text',
    hint: 'url',
    help: 'An append-only REST server in front of the target, which nodes then use: rest:https://host/path, or none. Set RESTIC_REST_USERNAME and RESTIC_REST_PASSWORD.',
  },
  'node-ca-file': { kind: 'text', hint: 'path', help: 'The CA that signed the certificate of -node-target.' },
} as const satisfies FlagSpecs;

/** Returns the REST server for nodes, if the flags change it. */
export async function readNodeTarget(
  { env, cwd, readInput }: CommandContext,
  flags: Flags<keyof typeof nodeTargetFlags>,
): Promise<BackupTargetSpec | undefined> {
  const URL = flags.text('node-target');
  const caFile = flags.text('node-ca-file');
  if (!flags.has('node-target') && caFile === '') return undefined;
  if (URL === 'none') return make(BackupTargetSpec, {});
  return checkNodeTarget(
    make(BackupTargetSpec, {
      URL,
      RESTUsername: env['RESTIC_REST_USERNAME'] ?? '',
      RESTPassword: env['RESTIC_REST_PASSWORD'] ?? '',
      CACertPEM: caFile && (await readInput(resolve(cwd, caFile), maxCredentialBytes)),
    }),
  );
}

/** Returns the recovery key from `-key-file` or the environment, if there is one. */
export async function givenRecoveryKey(
  { env, cwd, readInput }: CommandContext,
  flags: Flags<'key-file'>,
): Promise<Secret | undefined> {
  const path = flags.text('key-file');
  if (flags.has('key-file') && path === '') throw new UsageError('-key-file needs a path');
  const text =
    path === ''
      ? env['SERAI_RECOVERY_KEY']
      : await readInput(path === '-' ? path : resolve(cwd, path), 4_096);
  return path === '' && !text ? undefined : parseRecoveryKey(text ?? '');
}
