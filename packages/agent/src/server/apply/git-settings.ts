// SPDX-License-Identifier: MPL-2.0
// Validates a Git source's settings, and encrypts its secrets.

import type { GitCompose, GitSourceSpec } from '@serai/api';
import { isLoopbackHost } from '#base';
import { currentSchemaVersion, type StateReader, schemaVersion } from '#state';
import { rejectInvalidObject } from './kind.ts';

/** Maximum size in characters of a Git source's settings together, as JSON. */
const maxGitSettingsLength = 65_536;
/** Bounds and default of the time between two syncs of a Git source, in nanoseconds. */
const interval = { min: 5e9, default: 60e9, max: 24 * 3_600e9 } as const;

const httpUrl = /^https?:\/\/[^\s/@?#]+(\/[^\s/?#]+)+\/?$/;
const sshUrl =
  /^(ssh:\/\/(\w[\w.-]*@)?[\w[][\w.:[\]-]*\/|\w[\w.-]*@\w[\w.-]*:\/?)[^\s/?#]+(\/[^\s/?#]+)*\/?$/;
const publicKey = /(?:ssh|ecdsa|sk)-\S{1,64} AAAA|-----BEGIN PGP PUBLIC KEY BLOCK-----/;

/** Throws if a Git source's password would cross the network unencrypted. */
export function requireProtectedPassword(url: string, password: string): void {
  if (password !== '' && url.startsWith('http://') && !isLoopbackHost(URL.parse(url)?.hostname ?? ''))
    rejectInvalidObject(['the password would be sent unencrypted: use an https:// or ssh:// URL']);
}

export const areServersUpgraded = (state: StateReader): boolean =>
  schemaVersion(state) >= currentSchemaVersion;

/** An older leader would drop a source's values and its webhook's secret. @throws AppError `invalid` */
export function requireUpgradedServers(state: StateReader, what: string): void {
  if (!areServersUpgraded(state))
    rejectInvalidObject([`a source can't have ${what} until all servers are upgraded`]);
}

/** @throws AppError `invalid` if a Compose project's source is set to prune, which would have no effect */
export function rejectPruning({ Prune }: { readonly Prune: boolean }): void {
  if (Prune)
    rejectInvalidObject([
      'pruning applies only to job files: pass -prune=false. "serai git accept" removes a Compose service',
    ]);
}

/** Whether a source has a setting that only a Compose project can have. */
export const namesCompose = ({ Compose }: { readonly Compose?: GitCompose }): boolean =>
  Object.values({ ...Compose }).some((value) => Boolean(value?.length));

/** Returns a Git source's settings with their defaults. @throws AppError `invalid` */
export function checkGitSourceSpec(name: string, given: GitSourceSpec, hasAcls: boolean): GitSourceSpec {
  const spec = {
    ...given,
    Namespace: given.Namespace || 'default',
    Interval: given.Interval || interval.default,
    SSHKey: given.SSHKey.replaceAll('\r\n', '\n'),
  };
  const {
    URL,
    Branch,
    Path,
    Interval,
    Username,
    Password,
    SSHKey,
    KnownHosts,
    CACertPEM,
    Signers,
    Management,
  } = spec;
  if (JSON.stringify(spec).length > maxGitSettingsLength)
    rejectInvalidObject([`the settings have more than ${maxGitSettingsLength} characters`]);
  const isHttp = httpUrl.test(URL);
  const isSsh = sshUrl.test(URL);
  const hasPolicies = Boolean(spec.Policies?.length);
  const composeFiles = [...(spec.Compose?.Files ?? []), ...(spec.Compose?.EnvFiles ?? [])];
  const rules: readonly (readonly [boolean, string])[] = [
    [/^[a-zA-Z0-9][\w-]{0,63}$/.test(name), 'the name must have 1 to 64 letters, digits, "-" and "_"'],
    [
      isHttp || isSsh,
      'the URL must be https://host/path, ssh://user@host/path or user@host:path, without credentials or a query',
    ],
    [/^(\w[\w./+@-]*)?$/.test(Branch), `${JSON.stringify(Branch)} is not a branch name`],
    [!Path.split('/').includes('..'), 'the path must not contain ".."'],
    [
      composeFiles.every((name) => name !== '' && !/^(\/|~|-$)/.test(name)),
      "Compose files and env files must be named by their paths in the repository, relative to the source's path",
    ],
    [Interval >= interval.min && Interval <= interval.max, 'the interval must be between 5s and 24h'],
    [
      !isSsh || Username + Password + CACertPEM === '',
      'a user name, password or CA applies only to an HTTP URL',
    ],
    [!isHttp || SSHKey + KnownHosts === '', 'an SSH key or known hosts apply only to an SSH URL'],
    [!/[\r\n\0]/.test(Username + Password), 'the user name and password must have one line'],
    [SSHKey === '' || SSHKey.startsWith('-----BEGIN '), 'the SSH key must be a private key'],
    [
      CACertPEM === '' || CACertPEM.includes('-----BEGIN CERTIFICATE-----'),
      'the CA must be a PEM certificate',
    ],
    [
      Signers === '' || (publicKey.test(Signers) && !Signers.includes('PRIVATE KEY')),
      'the signers must be SSH or armored OpenPGP public keys',
    ],
    [
      !hasAcls || hasPolicies !== Management,
      'the source needs either policies (-policy) or a management token (-management)',
    ],
    [hasAcls || !hasPolicies, 'ACLs are disabled, so policies would not limit the source'],
  ];
  rejectInvalidObject(rules.filter(([holds]) => !holds).map(([, message]) => message));
  requireProtectedPassword(URL, Password);
  return spec;
}
