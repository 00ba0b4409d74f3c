// SPDX-License-Identifier: MPL-2.0
// Runs steps with the CLI of a checkout, in this process, against that checkout's `serai up`. play.ts starts it in
// namespaces of its own: node player.ts CHECKOUT DIRECTORY, which has steps.jsonl and gets outcomes.jsonl.

import { execFileSync } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { appendFileSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import type { ClientRequest } from 'node:http';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CommandContext } from '../../../src/cli/command.ts';
import { eventually, type Result, waitTimeoutMs } from '../../e2e/stage/program.ts';
import { files, fixtures, setup } from './fixtures.ts';
import { asLines, keysOf, type Outcome, parsedOutput, readLines, type Step } from './recording.ts';
import { wordsOf } from './script.ts';

/** Time in milliseconds after which a command that follows something is interrupted. */
const followMs = 300;
/** Time in milliseconds after which any other command is interrupted, and counts as hanging. */
const commandTimeoutMs = 30_000;

const [checkout = '', directory = ''] = process.argv.slice(2);
const source = (path: string): string => join(checkout, 'packages/agent/src', path);
const { dispatch }: typeof import('../../../src/cli/run.ts') = await import(source('cli/run.ts'));
const { systemClock }: typeof import('#base') = await import(source('base/index.ts'));

const writes = new Set<string>();
const sockets = new Set<Socket>();
subscribe('http.client.response.finish', (message) => {
  const { method, path, socket } = (message as { request: ClientRequest }).request;
  if (socket) sockets.add(socket);
  if (method !== 'GET') writes.add(path.replace(/\?.*/, '').replace(/[\da-f-]{36}|x\d+/g, '*'));
});

const values = new Map([
  ['f', directory],
  ['input', join(directory, 'input.hcl')],
]);
let serial = 0;

async function fixtureValue(name: string): Promise<string> {
  const known = name === 'new' ? `x${++serial}` : values.get(name);
  if (known !== undefined) return known;
  const fixture = fixtures[name];
  if (!fixture) throw new Error(`there is no fixture $${name}`);
  const line = await expand(fixture.line);
  const look = async (): Promise<string | undefined> => {
    const { code, stdout } = await run(line);
    if (fixture.pattern) return fixture.pattern.exec(stdout)?.[1];
    return code === 0 ? /\bx\d+/.exec(line)?.[0] : undefined;
  };
  const value = (fixture.waits ? await eventually(line, waitTimeoutMs, look) : await look()) ?? 'missing';
  if (fixture.shared) values.set(name, value);
  return value;
}

async function expand(line: string): Promise<string> {
  let expanded = line;
  for (const [, name = ''] of line.matchAll(/\$(\w+)/g))
    expanded = expanded.replace(`$${name}`, await fixtureValue(name));
  return expanded;
}

async function run(line: string, input = ''): Promise<Result> {
  const { env, args, follows } = wordsOf(line);
  const printed = { stdout: '', stderr: '' };
  const print = (to: keyof typeof printed, chunk: string | Uint8Array): void => {
    printed[to] += Buffer.from(chunk).toString();
  };
  const read = async (path: string): Promise<Buffer> =>
    path === '-' ? Buffer.from(input) : readFileSync(path);
  const signal = AbortSignal.timeout(follows ? followMs : commandTimeoutMs);
  const context: CommandContext = {
    ui: {
      output: (text) => print('stdout', `${text}\n`),
      error: (text) => print('stderr', `${text}\n`),
      warn: (text) => print('stderr', `${text}\n`),
      write: async (chunk) => print('stdout', chunk),
      writeError: async (chunk) => print('stderr', chunk),
      color: false,
      interactive: false,
      width: 80,
      height: 24,
    },
    env: { ...process.env, ...env },
    cwd: process.cwd(),
    clock: systemClock,
    signal,
    readInput: async (path) => (await read(path)).toString(),
    readBytes: read,
    stdinIsPiped: input !== '',
    program: join(checkout, 'serai'),
  };
  writes.clear();
  // A command that is interrupted while it starts may not notice, and is left behind.
  const abandoned = once(signal, 'abort').then(() => sleep(followMs, null));
  const code = await Promise.race([dispatch(args, context), abandoned]);
  // A real command's connections close with its process, and the agent limits their number.
  for (const socket of sockets) socket.destroy();
  sockets.clear();
  if (!signal.aborted) return { code, ...printed };
  return follows ? { code: 0, stdout: '', stderr: '' } : { code: null, ...printed };
}

async function outcomeOf({ line, input }: Step): Promise<Outcome> {
  const cwd = join(directory, `cwd-${++serial}`);
  mkdirSync(cwd);
  process.chdir(cwd);
  if (input !== undefined) writeFileSync(join(directory, 'input.hcl'), input);
  const { code, stdout, stderr } = await run(await expand(line), input);
  const error = stderr.replaceAll(directory, '$f').trim().slice(0, 2_000);
  if (code !== 0 && error !== '') return { code: code ?? -1, error };
  const keys = keysOf(stdout);
  return {
    code: code ?? -1,
    ...(wordsOf(line).isExact ? { output: parsedOutput(stdout) } : keys.length > 0 ? { keys } : {}),
    ...(writes.size > 0 && !wordsOf(line).follows ? { writes: [...writes].sort() } : {}),
  };
}

// An interruption that is still due must not let the process end.
setInterval(() => {}, commandTimeoutMs);
for (const [name, text] of Object.entries(files)) {
  mkdirSync(join(directory, name, '..'), { recursive: true });
  writeFileSync(join(directory, name), text);
}
process.chdir(directory);
execFileSync(join(checkout, 'serai'), ['up', '-data-dir=/var/lib/serai']);
const token = readFileSync('/var/lib/home/.config/serai/token', 'utf8').trim();
// The recorded commands name these files, which a server's context had up to 0.6.0.
for (const [name, file] of Object.entries({ 'cli.pem': 'certificate.pem', 'cli-key.pem': 'key.pem' })) {
  const path = `/var/lib/home/.config/serai/${name}`;
  if (!existsSync(path)) symlinkSync(`/var/lib/serai/server/pki/${file}`, path);
}
values.set('secret', token);
process.env['CONSUL_HTTP_TOKEN'] = token;
for (const line of setup) await run(await expand(line));
for (const step of readLines<Step>(join(directory, 'steps.jsonl')))
  appendFileSync(join(directory, 'outcomes.jsonl'), asLines([await outcomeOf(step)]));
process.exit(0);
