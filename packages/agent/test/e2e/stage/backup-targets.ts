// SPDX-License-Identifier: MPL-2.0
// Real backup targets: SeaweedFS as S3, and OpenSSH. Start them only in a network namespace of the test's own.

import { execFile, execFileSync, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { peerProgram } from './peers.ts';
import { eventually, waitTimeoutMs } from './program.ts';

const run = promisify(execFile);

/** The paths of restic and SeaweedFS, or '' if they are not installed. */
export const restic = peerProgram('restic') ?? '';
export const weed = peerProgram('weed') ?? '';

/** The credentials of the S3 server, as the tutorials show them. */
export const s3Credentials = { AWS_ACCESS_KEY_ID: 'my-key-id', AWS_SECRET_ACCESS_KEY: 'my-secret' };

/** Starts an S3 server that ends with its PID namespace, and returns the URL of a target in it. */
export async function startS3(of: {
  readonly directory: string;
  readonly address: string;
  /** The command prefix that enters the server's machine. */
  readonly enter?: readonly string[];
}): Promise<string> {
  const { directory, address, enter = [] } = of;
  const credentials = [
    { accessKey: s3Credentials.AWS_ACCESS_KEY_ID, secretKey: s3Credentials.AWS_SECRET_ACCESS_KEY },
  ];
  const config = join(directory, 's3.json');
  mkdirSync(directory, { recursive: true });
  writeFileSync(config, JSON.stringify({ identities: [{ name: 'serai', credentials, actions: ['Admin'] }] }));
  // SeaweedFS names its sockets in /tmp after its ports.
  const port = randomInt(5_000, 8_000);
  const ports = [0, 1, 2, 3].flatMap((at) => [port + at, 10_000 + port + at]);
  process.once('exit', () => {
    for (const socket of globSync(`/tmp/seaweedfs-*-{${ports}}.sock`)) rmSync(socket, { force: true });
  });
  const [program = '', ...words] = [...enter, 'env'];
  const flags = [
    ...[
      `-dir=${directory}`,
      `-ip=${address}`,
      '-master.telemetry=false',
      '-s3',
      `-s3.config=${config}`,
      '-s3.port.iceberg=0',
    ],
    ...['s3', 'master', 'volume', 'filer'].map((name, at) => `-${name}.port=${port + at}`),
    ...['-master.volumeSizeLimitMB=64', '-volume.max=64', '-volume.minFreeSpace=1MiB'],
  ];
  const { PATH } = process.env;
  spawn(program, [...words, weed, 'server', ...flags], {
    cwd: directory,
    env: { PATH, TMPDIR: directory },
    stdio: 'ignore',
  }).unref();
  const bucket = `s3:http://${address}:${port}/backups`;
  const env = { PATH, ...s3Credentials, RESTIC_PASSWORD: 'probe' };
  let attempt = 0;
  await eventually('the S3 server stores files', waitTimeoutMs, () =>
    run(program, [...words, restic, '--no-cache', '-r', `${bucket}/probe-${attempt++}`, 'init'], {
      env,
      timeout: 30_000,
    }),
  );
  return `${bucket}/cluster`;
}

/** Starts an SFTP server that ends with its PID namespace. Returns a target in it, with its flags. */
export async function startSftp(
  directory: string,
  { address = '127.0.0.1', enter = [] as readonly string[] } = {},
): Promise<string> {
  const hostKey = join(directory, 'host');
  const key = join(directory, 'key');
  const knownHosts = join(directory, 'known_hosts');
  const config = join(directory, 'sshd_config');
  const pidFile = join(directory, 'sshd.pid');
  mkdirSync(directory, { recursive: true });
  for (const path of [hostKey, key])
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', path]);
  writeFileSync(knownHosts, `[${address}]:2222 ${readFileSync(`${hostKey}.pub`, 'utf8')}`);
  const settings = [
    ...[
      `ListenAddress ${address}:2222`,
      `HostKey ${hostKey}`,
      `AuthorizedKeysFile ${key}.pub`,
      `PidFile ${pidFile}`,
    ],
    ...[
      'StrictModes no',
      'PasswordAuthentication no',
      'Subsystem sftp internal-sftp',
      'ForceCommand internal-sftp',
    ],
  ];
  writeFileSync(config, `${settings.join('\n')}\n`);
  const script = 'mount -t tmpfs run /run && mkdir /run/sshd && exec /usr/sbin/sshd -D -f "$0"';
  const [program = '', ...words] = [...enter, 'unshare'];
  spawn(program, [...words, '--mount', 'sh', '-c', script, config], { stdio: 'ignore' }).unref();
  await eventually('sshd listens', waitTimeoutMs, () => readFileSync(pidFile));
  return `sftp://root@${address}:2222/${directory}/backups -ssh-key=${key} -known-hosts=${knownHosts}`;
}
