// SPDX-License-Identifier: MPL-2.0
// The environment in which git runs for a job: with the job's credentials, and none of the node's.

import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { AppError, shellQuote } from '#base';

/** The credentials and TLS settings for cloning a Git repository. */
export interface GitAccess {
  /** A directory for keys that nobody else can read. It is removed after the download. */
  readonly privateDir: string;
  readonly knownHosts: string;
  /** A private key in base64, or ''. */
  readonly sshKey: string;
  readonly insecure: boolean;
}

const systemSshConfig = '/etc/ssh/ssh_config';

/** Returns the environment for running git with hooks, prompts and local protocols disabled. */
export async function gitEnvironment(access: GitAccess): Promise<NodeJS.ProcessEnv> {
  const settings: readonly (readonly [string, string])[] = [
    // A repository that tricks git into writing a hook still runs no code.
    ['core.hooksPath', '/dev/null'],
    // Normally in /etc/gitconfig, which is hidden. Without it, LFS files would silently arrive as pointers.
    ...(isInstalled('git-lfs')
      ? ([
          ['filter.lfs.process', 'git-lfs filter-process'],
          ['filter.lfs.required', 'true'],
        ] as const)
      : []),
  ];
  // After those that the operator passes on.
  const first = Number(process.env['GIT_CONFIG_COUNT'] ?? 0);
  return {
    ...process.env,
    ...Object.fromEntries(
      settings.flatMap(([key, value], index) => [
        [`GIT_CONFIG_KEY_${first + index}`, key],
        [`GIT_CONFIG_VALUE_${first + index}`, value],
      ]),
    ),
    GIT_CONFIG_COUNT: String(first + settings.length),
    // Also applies to submodules and redirects: no local paths, no remote helpers.
    GIT_ALLOW_PROTOCOL: 'http:https:ssh:git',
    GIT_TERMINAL_PROMPT: '0',
    GIT_SSH_COMMAND: (await sshCommand(access)).map(shellQuote).join(' '),
    ...(access.insecure ? { GIT_SSL_NO_VERIFY: '1' } : {}),
  };
}

async function sshCommand({ privateDir, knownHosts, sshKey }: GitAccess): Promise<string[]> {
  await mkdir(privateDir, { recursive: true, mode: 0o700 });
  const hosts = join(privateDir, 'known_hosts');
  await writeFile(hosts, knownHosts, { mode: 0o600 });
  const ssh = ['ssh', '-o', 'BatchMode=yes', '-o', `UserKnownHostsFile=${hosts}`];
  // ssh finds ~/.ssh through the user database, not HOME. HOME is another directory only if the operator passes it on.
  if (process.env['HOME'] === privateDir)
    ssh.push('-F', existsSync(systemSshConfig) ? systemSshConfig : '/dev/null', '-o', 'IdentityFile=none');
  if (sshKey === '') return ssh;
  const file = join(privateDir, 'key');
  await writeFile(file, decodeKey(sshKey), { mode: 0o600 });
  return [...ssh, '-i', file, '-o', 'IdentitiesOnly=yes'];
}

/** Decodes a private key from base64. In a URL, its `+` characters have become spaces. */
function decodeKey(text: string): string {
  const key = Buffer.from(text.trim().replaceAll(' ', '+'), 'base64').toString('latin1');
  if (!key.startsWith('-----BEGIN '))
    throw new AppError(
      'invalid',
      'sshkey is the private key in base64: sshkey = "$(base64 -w0 ~/.ssh/id_ed25519)"',
    );
  return key.endsWith('\n') ? key : `${key}\n`;
}

function isInstalled(program: string): boolean {
  return (process.env['PATH'] ?? '')
    .split(delimiter)
    .some((directory) => existsSync(join(directory, program)));
}
