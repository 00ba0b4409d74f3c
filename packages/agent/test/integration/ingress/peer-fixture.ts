// SPDX-License-Identifier: MPL-2.0
// Runs the real programs that the ingress is compared with.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { fetchHttp, type HttpResponse } from '#base';
import { freePort, until } from '#testing';
import { peerProgram } from '../../e2e/stage/peers.ts';
import { serve, type TaggedService } from './proxy-fixture.ts';

/** The path of Traefik, if it is installed. */
export const traefik = peerProgram('traefik');

/** A request as `METHOD host/path`, with its headers and body. */
export type Request = readonly [line: string, headers?: Record<string, string>, body?: string];

/** Sends a request to a loopback port. */
export function send(port: number, [line, headers = {}, body]: Request): Promise<HttpResponse> {
  const [, method = '', host = '', path = ''] = /^(\w+) ([^/]+)(.*)$/.exec(line) ?? [];
  const target = { secure: false, host: '127.0.0.1', port, path };
  const limit = { maxBytes: 100_000, error: () => new Error('too large') };
  return fetchHttp({ target, method, headers: { host, ...headers }, body }, limit);
}

/** Runs a program in a directory with some files until the test ends. Returns a function that waits for a request's status. */
export function startPeer(
  t: TestContext,
  [program = '', ...args]: readonly string[],
  files: Record<string, string>,
) {
  const directory = mkdtempSync(join(tmpdir(), 'serai-peer-'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const child = spawn(program, args, { cwd: directory, env: { HOME: directory } });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk) => {
      output += chunk;
    });
  const exited = once(child, 'exit');
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exited;
    rmSync(directory, { recursive: true, force: true });
  };
  t.after(stop);
  const responds = (port: number, request: Request, status: number): Promise<void> =>
    until(async () => (await send(port, request).catch(() => undefined))?.status === status).catch(() =>
      assert.fail(`${program} does not respond to ${request[0]}:\n${output}`),
    );
  return { stop, responds };
}

/** Runs Traefik for the services that run at each moment. It reads their tags from the two routes of Nomad's API that it needs. */
export async function startTraefik(
  t: TestContext,
  services: () => Readonly<Record<string, TaggedService>>,
  definitions = '',
) {
  const api = await serve(t, ({ url = '' }, response) => {
    const registrations = Object.entries(services()).map(([ServiceName, { tags: Tags, backends }]) => ({
      ID: ServiceName,
      ServiceName,
      Namespace: 'default',
      NodeID: 'node',
      Datacenter: 'dc1',
      Tags,
      Address: '127.0.0.1',
      Port: backends[0]?.Port,
    }));
    const name = /^\/v1\/service\/([^?]+)/.exec(url)?.[1];
    const all = [{ Namespace: 'default', Services: registrations }];
    response.writeHead(200, { 'x-nomad-index': 1, 'x-nomad-lastcontact': 0, 'x-nomad-knownleader': 'true' });
    response.end(
      JSON.stringify(name ? registrations.filter(({ ServiceName }) => ServiceName === name) : all),
    );
  });
  const port = await freePort();
  const { responds } = startPeer(
    t,
    [
      traefik ?? '',
      ...['--global.checknewversion=false', '--global.sendanonymoususage=false'],
      ...[`--entrypoints.web.address=127.0.0.1:${port}`, '--providers.file.filename=definitions.yml'],
      `--providers.nomad.endpoint.address=http://127.0.0.1:${api.Port}`,
      '--providers.nomad.defaultrule=Host(`{{ .Name }}.test`)',
      ...['--providers.nomad.refreshinterval=50ms', '--providers.providersthrottleduration=10ms'],
    ],
    { 'definitions.yml': definitions },
  );
  return { port, responds };
}
