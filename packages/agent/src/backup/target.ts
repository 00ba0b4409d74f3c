// SPDX-License-Identifier: MPL-2.0
// Backup targets: validation, and what restic needs to reach one. Pure.

import { join } from 'node:path';
import { BackupTargetSpec, make } from '@serai/api';
import { AppError, isLoopbackHost } from '#base';

const examples = 's3:https://host/bucket/path, sftp:user@host:/path or /mounted/directory';
/** Its parts become lines of an SSH configuration, so they can contain neither white space nor options. */
const sftpForms = [
  /^sftp:\/\/(?<user>\w[\w.-]*)@(?<host>\w[\w.-]*|\[[0-9a-f:]+\])(:(?<port>\d{1,5}))?\/(?<path>[\w./-]+)$/i,
  /^sftp:(?<user>\w[\w.-]*)@(?<host>\w[\w.-]*):(?<path>[\w./-]+)$/,
];
const s3Form = /^s3:(https?:\/\/)?(\w[\w.-]*|\[[0-9a-f:]+\])(:\d{1,5})?\/\w[\w./-]*$/i;
const restForm = /^rest:https?:\/\/(\w[\w.-]*|\[[0-9a-fA-F:]+\])(:\d{1,5})?(\/[\w./-]*)?$/;

const sftpParts = (url: string): Partial<Record<string, string>> | undefined =>
  sftpForms.map((form) => form.exec(url)?.groups).find((groups) => groups !== undefined);

/** Returns the kind of a backup target's URL. @throws AppError `invalid`, which never quotes it: it may hold a password */
export function targetKind(url: string): 's3' | 'sftp' | 'rest' | 'directory' {
  if (restForm.test(url)) return 'rest';
  if (s3Form.test(url)) return 's3';
  if (sftpParts(url)) return 'sftp';
  if (/^\/[^\p{Cc}]+$/u.test(url)) return 'directory';
  throw new AppError('invalid', `invalid backup target: use ${examples}, without a password in it`);
}

/** Throws for an invalid S3 bucket name, which restic would retry like a network failure. */
function checkBucket(url: string): void {
  const bucket = /^s3:(?:https?:\/\/)?[^/]+\/([^/]+)/i.exec(url)?.[1] ?? '';
  if (!/^[a-z0-9][\w.-]{1,61}[a-z0-9]$/i.test(bucket) || /\.\.|\.-|-\.|^(\d+\.){3}\d+$/.test(bucket))
    throw new AppError(
      'invalid',
      `invalid S3 bucket name ${JSON.stringify(bucket)}: use 3 to 63 letters, digits, hyphens and dots, in the form of a host name`,
    );
}

/** Returns a target's URL without a trailing slash. */
export const normalTargetUrl = (url: string): string => url.replace(/(?<=[^/:])\/$/, '');

const isPlainRemote = (url: string): boolean =>
  url.startsWith('http://') && !isLoopbackHost(URL.parse(url)?.hostname ?? '');

/** Validates the REST server through which nodes reach the target. @throws AppError `invalid` */
export function checkNodeTarget(given: BackupTargetSpec): BackupTargetSpec {
  const { URL, CACertPEM, RESTUsername, RESTPassword } = given;
  if (!restForm.test(URL))
    throw new AppError(
      'invalid',
      'invalid node target: use rest:https://host/path, without a password in it',
    );
  if (isPlainRemote(URL.slice('rest:'.length)))
    throw new AppError(
      'invalid',
      "the node target's password would cross the network unencrypted: use rest:https://",
    );
  if (!RESTUsername || !RESTPassword)
    throw new AppError('invalid', 'a node target needs RESTIC_REST_USERNAME and RESTIC_REST_PASSWORD');
  return make(BackupTargetSpec, { URL: normalTargetUrl(URL), CACertPEM, RESTUsername, RESTPassword });
}

/** Validates a target, and returns it without a trailing slash. @throws AppError `invalid` */
export function checkTarget(given: BackupTargetSpec): BackupTargetSpec {
  const target = { ...given, URL: normalTargetUrl(given.URL) };
  const kind = targetKind(target.URL);
  if (kind === 'rest')
    throw new AppError(
      'invalid',
      `invalid backup target: use ${examples}. A REST server goes in -node-target`,
    );
  if (kind === 's3') checkBucket(target.URL);

  const s3 = [target.AccessKeyID, target.SecretAccessKey];
  const sftp = [target.SSHPrivateKey, target.SSHKnownHosts];
  // Without keys, restic would use the cloud machine's own role, which differs between nodes.
  if (kind === 's3' && s3.includes(''))
    throw new AppError('invalid', 'an S3 target needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
  if (kind === 'sftp' && sftp.includes(''))
    throw new AppError(
      'invalid',
      'an SFTP target needs a private key (-ssh-key) and its host key (-known-hosts)',
    );

  const unused = [
    target.RESTUsername ?? '',
    target.RESTPassword ?? '',
    ...(kind === 's3' ? [] : [...s3, target.S3Region, target.CACertPEM]),
    ...(kind === 'sftp' ? [] : sftp),
  ];
  if (unused.some((value) => value !== ''))
    throw new AppError('invalid', `the credentials are for another kind of target than ${kind}`);
  return target;
}

/** How restic reaches a target. */
interface TargetAccess {
  /** Replaces the target's URL. It holds a password, so it must not become an argument. */
  readonly url?: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The files to write first, by name. */
  readonly files: Readonly<Record<string, string>>;
}

/** Returns restic's options for a target. Its files go into the private `directory`. */
export function targetAccess(target: BackupTargetSpec, directory: string): TargetAccess {
  const kind = targetKind(target.URL);
  if (kind === 'directory') return { args: [], env: {}, files: {} };

  const caArgs = target.CACertPEM === '' ? [] : ['--cacert', join(directory, 'ca.pem')];
  const caFiles = target.CACertPEM === '' ? {} : { 'ca.pem': target.CACertPEM };
  if (kind === 'rest') {
    // Before 0.16.1, restic takes a login only from the URL.
    const login = [target.RESTUsername, target.RESTPassword]
      .map((part) => encodeURIComponent(part ?? ''))
      .join(':');
    return { url: target.URL.replace('://', `://${login}@`), args: caArgs, env: {}, files: caFiles };
  }
  if (kind === 's3') {
    return {
      // restic retries on top of its S3 library, and only its own attempts are visible.
      args: ['-o', 's3.retries=2', ...caArgs],
      env: {
        AWS_ACCESS_KEY_ID: target.AccessKeyID,
        AWS_SECRET_ACCESS_KEY: target.SecretAccessKey,
        AWS_DEFAULT_REGION: target.S3Region,
      },
      files: caFiles,
    };
  }

  const { user = '', host = '', port = '22' } = sftpParts(target.URL) ?? {};
  const config = [
    ...[`HostName ${host.replace(/^\[|\]$/g, '')}`, `Port ${port}`, `User ${user}`],
    ...[`IdentityFile ${join(directory, 'key')}`, 'IdentitiesOnly yes', 'BatchMode yes'],
    ...[`UserKnownHostsFile ${join(directory, 'known_hosts')}`, 'GlobalKnownHostsFile /dev/null'],
    ...['StrictHostKeyChecking yes', 'UpdateHostKeys no', 'ConnectTimeout 20', 'ServerAliveInterval 15'],
  ];
  return {
    args: ['-o', `sftp.command=ssh -F ${join(directory, 'config')} target -s sftp`],
    env: {},
    files: {
      config: `${config.join('\n')}\n`,
      key: `${target.SSHPrivateKey.trim()}\n`,
      known_hosts: `${target.SSHKnownHosts.trim()}\n`,
    },
  };
}
