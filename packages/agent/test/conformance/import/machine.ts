// SPDX-License-Identifier: MPL-2.0
// Runs inside the throw-away machine: starts, stops and calls the agents of Nomad, Consul and Serai, all on loopback.

import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { root } from '../nomad/machine/agent.ts';

const [nomad = '', consul = '', serai = ''] = process.argv.slice(2);

/** The binaries of the run. */
export const programs = { nomad, consul, serai, docker: 'docker', dockerd: 'dockerd', sh: 'sh' } as const;
type Program = keyof typeof programs;

/** Whether Nomad is older than 1.10: it has no dynamic host volumes, and its servers create the sidecars' Consul tokens. */
export const isOldNomad: boolean = /v1\.\d\./.test(execFileSync(nomad, ['version'], { encoding: 'utf8' }));

/** The agents, each with its own range of ports. `n1` is a Nomad server and client, and `new` is Serai's server. */
const slots = { n1: 0, n2: 1, n3: 2, new: 3 } as const;
export type AgentName = keyof typeof slots;

/** Returns the HTTP port of an agent. Its RPC and gossip ports follow. */
export const portOf = (name: AgentName): number => 4646 + slots[name] * 1000;
/** Returns an agent's address. As in real clusters, client certificates do not include the client's address. */
export const hostOf = (name: AgentName): string =>
  name === 'n2' || name === 'n3' ? '127.0.0.2' : '127.0.0.1';
/** Returns the URL of an agent's HTTP API. */
export const urlOf = (name: AgentName): string => `https://${hostOf(name)}:${portOf(name)}`;

/** The secrets of the management tokens. */
export const tokens = {
  nomad: '11111111-1111-4111-8111-111111111111',
  serai: '22222222-2222-4222-8222-222222222222',
  consul: '33333333-3333-4333-8333-333333333333',
} as const;

const baseEnv = { PATH: `${root}/bin:/usr/sbin:/usr/bin:/sbin:/bin`, HOME: root };
const agents = new Map<string, ChildProcess>();

/** Starts a server. Its output is appended to `<name>.log`. */
export function start(name: string, program: Program, ...args: string[]): void {
  const log = openSync(`${root}/${name}.log`, 'a');
  agents.set(name, spawn(programs[program], args, { stdio: ['ignore', log, log], env: baseEnv, cwd: root }));
}

/** Stops a server that `start` started. The tasks of an agent keep running. */
export async function stop(name: string): Promise<void> {
  const agent = agents.get(name);
  assert.ok(agent && agent.exitCode === null, `${name} is not running`);
  agent.kill('SIGTERM');
  await once(agent, 'exit');
}

/** The result of a command. */
export interface Outcome {
  readonly code: number | null;
  readonly output: string;
}

/** Runs a command with the old cluster's address and tokens. `onOutput` sees all of its output so far. */
export async function run(
  program: Program,
  args: readonly string[],
  onOutput?: (output: string, child: ChildProcess) => void,
): Promise<Outcome> {
  const env = {
    ...baseEnv,
    NOMAD_ADDR: urlOf('n1'),
    NOMAD_CACERT: `${root}/nomad-agent-ca.pem`,
    NOMAD_CLIENT_CERT: `${root}/global-cli-nomad.pem`,
    NOMAD_CLIENT_KEY: `${root}/global-cli-nomad-key.pem`,
    NOMAD_TOKEN: tokens.nomad,
    CONSUL_HTTP_TOKEN: tokens.consul,
  };
  const child = spawn(programs[program], args, { env, cwd: root, stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk) => {
      output += chunk;
      onOutput?.(output, child);
    });
  const [code] = await once(child, 'close');
  return { code, output };
}

/** Runs a command that must succeed, and returns its output. */
export async function must(program: Program, ...args: string[]): Promise<string> {
  const { code, output } = await run(program, args);
  assert.equal(code, 0, `${program} ${args.join(' ')}\n${output}`);
  return output;
}

/** Writes a file of the run, and returns its path. */
export function file(name: string, content: string): string {
  writeFileSync(`${root}/${name}`, content);
  return `${root}/${name}`;
}

/** Calls an agent's HTTP API, by default with the old management token. @throws Error unless the status is 200 */
export async function api<T>(
  name: AgentName,
  path: string,
  { body, token = tokens.nomad }: { readonly body?: unknown; readonly token?: string } = {},
): Promise<T> {
  const { status, content } = await send(`${urlOf(name)}/v1/${path}`, { body, token });
  if (status !== 200) throw new Error(`${status} ${path}: ${content}`);
  return JSON.parse(content || 'null') as T;
}

/** Sends a request with the operator's client certificate: a PUT if it has a body, and otherwise a GET. */
export async function send(
  url: string,
  { body, token }: { readonly body?: unknown; readonly token: string },
): Promise<{ readonly status: number; readonly index: string; readonly content: string }> {
  const [ca, cert, key] = ['nomad-agent-ca', 'global-cli-nomad', 'global-cli-nomad-key'].map((name) =>
    readFileSync(`${root}/${name}.pem`),
  );
  const method = body === undefined ? 'GET' : 'PUT';
  const sent = request(url, { method, ca, cert, key, headers: { 'x-nomad-token': token } });
  const [response] = await once(sent.end(JSON.stringify(body)), 'response');
  return {
    status: response.statusCode,
    index: response.headers['x-nomad-index'] ?? '0',
    content: await text(response),
  };
}

/** Returns `<pid> <marker>` for each process whose command line ends with a marker such as `task-web`, sorted. */
export function taskPids(): string[] {
  const lines = readdirSync('/proc').flatMap((pid) => {
    try {
      const marker = /\0(task-[\w-]+)\0$/.exec(readFileSync(`/proc/${pid}/cmdline`, 'utf8'))?.[1];
      const parent = /^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1];
      // A shell's child has its command line between fork and exec.
      const isFork = marker && readFileSync(`/proc/${parent}/cmdline`, 'utf8').endsWith(`${marker}\0`);
      return marker && !isFork ? [`${pid} ${marker}`] : [];
    } catch {
      return [];
    }
  });
  return lines.sort();
}
