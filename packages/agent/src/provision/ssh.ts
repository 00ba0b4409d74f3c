// SPDX-License-Identifier: MPL-2.0
// Runs shell scripts on another machine as root, through the system's ssh and sudo.

import type { ChildProcess } from 'node:child_process';
import { lookup } from 'node:dns/promises';
import {
  AppError,
  isSshDestination,
  type ProgramResult,
  runProgram,
  type Secret,
  shellQuote,
  UsageError,
} from '#base';
import { isLoopback } from '#config';

/** Time in milliseconds after which a script counts as hung, unless its caller sets another. It allows for ssh's prompts. */
const scriptTimeoutMs = 300_000;
/** Time in seconds for which an idle login stays open. It outlasts a package's build, or the other machines' upgrades. */
const idleLoginSeconds = 3_600;
/** Maximum number of sudo passwords that are tried for one host. */
const maxPasswordAttempts = 3;
/** Maximum number of lines of a failed script's output in an error. */
const maxErrorLines = 30;

/** Separates a script's output from whatever the user's shell prints at login. */
const outputMarker = '--serai-output--';
const preamble = `echo ${outputMarker}; set -e; cd /; umask 022; unset NOMAD_ADDR NOMAD_TOKEN
export LC_ALL=C.UTF-8 PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`;

/** Host keys, identities and jump hosts are left to the user's configuration. */
const sshOptions = [
  'RequestTTY=no',
  'RemoteCommand=none',
  'ForwardAgent=no',
  'ForwardX11=no',
  'ClearAllForwardings=yes',
  'ConnectTimeout=20',
  'ServerAliveInterval=15',
];

interface ScriptOptions {
  /** Standard input. Secrets go here, because the script itself appears in process lists. */
  readonly input?: string | Uint8Array;
  readonly timeoutMs?: number;
  /** Receives the error output as it arrives. */
  readonly onMessage?: (text: string) => void;
}

/** A machine that runs scripts as root. */
export interface RemoteHost {
  /** The SSH destination, as the user gave it. */
  readonly name: string;
  /** The IP address that the destination leads to, if this machine can resolve it. */
  readonly address: string | undefined;
  /** Returns the standard output of a script, which ends at its first failing command. @throws AppError if it fails */
  run(script: string, options?: ScriptOptions): Promise<string>;
}

interface SshSettings {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
  /** The socket through which all scripts share one login. Windows has none. */
  readonly controlPath: string | undefined;
  /** Shows what ssh prints during the login, such as a request to touch a security key. */
  readonly onMessage: (text: string) => void;
}

/** Removes the control characters from a machine's output, so that it can't control the user's terminal. */
const printable = (text: string): string => text.replace(/[^\P{Cc}\n\t]/gu, '');

/**
 * Returns the command that runs a script with `sh`. sshd passes it to the user's login shell, so it is one line without
 * backslashes or nested single quotes, which fish and tcsh read differently.
 */
export const loginShellCommand = (script: string): string =>
  `sh -c 'eval "$(echo ${Buffer.from(script).toString('base64')} | base64 -d)"'`;

/** A machine that is reached with the system's ssh. */
export class SshHost implements RemoteHost {
  readonly name: string;
  address: string | undefined;
  readonly #settings: SshSettings;
  #sudo = '';
  #password: Secret | undefined;

  constructor(destination: string, settings: SshSettings) {
    if (!isSshDestination(destination))
      throw new UsageError(
        `${JSON.stringify(destination)} is not an SSH destination: use host, user@host or ssh://user@host:port`,
      );
    this.name = destination;
    this.#settings = settings;
  }

  /** Logs in, and finds the way to root. `passwordFor` is called if sudo needs one, with the number of wrong attempts. */
  async open(passwordFor: (failures: number) => Promise<Secret | undefined>): Promise<void> {
    const user = await this.run('id -u', { onMessage: this.#settings.onMessage });
    this.address = await this.#resolve();
    if (user.trim() === '0') return;

    if ((await this.run('command -v sudo || true')) === '')
      throw new AppError('denied', 'sudo is not installed: install it, or log in as root');
    // Without cached credentials (-k), sudo reads a password every time or never, so a script never receives it.
    this.#sudo = 'sudo -k -H -n ';
    let attempt = await this.#execute(':');

    for (let failures = 0; attempt.exitCode !== 0; failures++) {
      this.#password = failures < maxPasswordAttempts ? await passwordFor(failures) : undefined;
      if (!this.#password) throw new AppError('denied', printable(attempt.stderr).trim());
      this.#sudo = "sudo -k -H -S -p '' ";
      attempt = await this.#execute(':');
    }
  }

  async run(script: string, options: ScriptOptions = {}): Promise<string> {
    const { exitCode, stdout, stderr } = await this.#execute(script, options);
    const start = stdout.indexOf(outputMarker);
    const output = printable(start < 0 ? stdout : stdout.slice(start + outputMarker.length + 1));
    if (exitCode === 0 && start >= 0) return output;

    const lines = `${output}\n${printable(stderr)}`.split('\n').filter(Boolean).slice(-maxErrorLines);
    if (exitCode === -1) lines.push('the command did not finish in time');
    throw new AppError('unavailable', lines.join('\n') || `a command exited with ${exitCode}`);
  }

  /** Ends the shared login. */
  async close(): Promise<void> {
    if (!this.#settings.controlPath) return;
    const { env } = this.#settings;
    await runProgram('ssh', ['-O', 'exit', ...this.#arguments()], { env, timeoutMs: 5_000 }).catch(() => {});
  }

  #arguments(): string[] {
    const { controlPath } = this.#settings;
    const sharing = controlPath
      ? ['-S', controlPath, '-oControlMaster=auto', `-oControlPersist=${idleLoginSeconds}`]
      : [];
    return [...sshOptions.map((option) => `-o${option}`), ...sharing, '--', this.name];
  }

  async #execute(script: string, options: ScriptOptions = {}): Promise<ProgramResult> {
    const { env, signal } = this.#settings;
    const { input = '', timeoutMs = scriptTimeoutMs } = options;
    const password = this.#password ? `${this.#password.reveal()}\n` : '';
    // sudo gets the decoded script, so that its log shows what ran.
    const command = loginShellCommand(`exec ${this.#sudo}sh -c ${shellQuote(`${preamble}\n${script}`)}`);

    // sudo-rs discards what it reads beyond the password, so the input waits until the script runs.
    const afterStart = Promise.withResolvers<typeof input>();
    let printed = '';
    const onSpawn = ({ stdout, stderr }: ChildProcess): void => {
      stderr?.on('data', (text: string) => options.onMessage?.(printable(text)));
      stdout?.on('data', (text: string) => {
        printed = printed.slice(-outputMarker.length) + text;
        if (printed.includes(outputMarker)) afterStart.resolve(input);
      });
    };

    return await runProgram('ssh', [...this.#arguments(), command], {
      env,
      signal: AbortSignal.any([signal]),
      timeoutMs,
      onSpawn,
      input: password,
      ...(input.length > 0 && { laterInput: afterStart.promise }),
    }).catch((error: NodeJS.ErrnoException) => {
      throw error.code === 'ENOENT' ? new AppError('unsupported', "install OpenSSH's client, ssh") : error;
    });
  }

  async #resolve(): Promise<string | undefined> {
    const { env } = this.#settings;
    const { stdout } = await runProgram('ssh', ['-G', '--', this.name], { env, timeoutMs: scriptTimeoutMs });
    const hostname = /^hostname (\S+)/m.exec(stdout)?.[1] ?? this.name;
    const found = await lookup(hostname, { order: 'ipv4first' }).catch(() => undefined);
    return found && !isLoopback(found.address) ? found.address : undefined;
  }
}
