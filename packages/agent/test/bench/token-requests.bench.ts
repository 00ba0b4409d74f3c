// SPDX-License-Identifier: MPL-2.0
// Compares HTTP requests with ACLs and a token against the same requests without ACLs. Two full servers run in separate
// processes and are queried alternately. The results are ratios: of requests per second and, for a busy machine, of
// server CPU time per request. Target: at least 90%.
// With BENCH_BASELINE set to another checkout, it compares with that one's server, which then has ACLs too.

import { type ChildProcess, fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { ACLPolicy, ACLToken, make, Namespace } from '@serai/api';
import { noAuditor } from '#audit';
import { nullLogger, nullMetrics, systemClock } from '#base';
import { HttpServer, nomadApi, openAuthenticator } from '#http';
import { noAcls } from '#server';
import { secretHash, upsertAclTokens } from '#state';
import { FakeAgentInfo, memoryServer, mockJob } from '#testing';
import { ServerAuthenticator } from '../../src/agent/auth/authenticator.ts';

const namespaces = 100;
const jobsEach = 100;
const seen = 10;
/** The secrets are fixed, so that all processes use the same ones. */
const secrets = {
  management: '6b1d8c52-6e6a-4d3f-8f0b-6a8f4d1c0001',
  client: '6b1d8c52-6e6a-4d3f-8f0b-6a8f4d1c0002',
};
const nameOf = (index: number): string => (index === 0 ? 'default' : `team-${index}`);

interface Started {
  readonly port: number;
  stop(): Promise<void>;
}

async function started(enabled: boolean): Promise<Started> {
  const server = memoryServer({ options: { acl: { ...noAcls, enabled } } });
  await server.start();
  for (let i = 0; i < namespaces; i++) {
    await server.context.writes.write('bench', (tx) => {
      const namespace = nameOf(i);
      if (i > 0) tx.put('namespaces', make(Namespace, { Name: namespace }));
      for (let job = 0; job < jobsEach; job++)
        tx.put('jobs', mockJob({ ID: `web-${job}`, Name: `web-${job}`, Namespace: namespace }));
    });
  }
  await server.context.writes.write('bench', (tx) => {
    const names = Array.from({ length: seen }, (_, i) => nameOf(i));
    const Rules = names.map((name) => `namespace "${name}" { policy = "read" }\n`).join('');
    tx.put('aclPolicies', make(ACLPolicy, { Name: 'some', Rules }));
    const tokens = Object.entries(secrets).map(([Type, secret]) => {
      const { SecretID: _, ...row } = make(ACLToken, {
        AccessorID: Type,
        Type,
        Policies: Type === 'client' ? ['some'] : [],
      });
      return { ...row, SecretHash: secretHash(secret) };
    });
    upsertAclTokens(tx, tokens);
  });
  const rpc = server.localCaller();
  const http = new HttpServer({ addresses: [{ host: '127.0.0.1', port: 0 }], region: 'global' }, nomadApi, {
    rpc,
    agent: new FakeAgentInfo(),
    parseJob: () => ({}),
    clock: systemClock,
    log: nullLogger,
    metrics: nullMetrics,
    authenticator: enabled ? new ServerAuthenticator(server) : openAuthenticator,
    auditor: noAuditor,
  });
  await http.start();
  return {
    port: http.addresses()[0]?.port ?? 0,
    stop: async () => {
      await http.stop();
      await rpc.stop();
      await server.stop();
    },
  };
}

interface Told {
  readonly port: number;
  /** The server's CPU time so far, in microseconds. */
  readonly us: number;
}

/** Runs a server that replies to each IPC message with its port and CPU time, and exits when the channel closes. */
async function serve(): Promise<void> {
  const server = await started(process.env['BENCH_SERVER'] === 'on');
  const tell = (): void => {
    const { user, system } = process.cpuUsage();
    process.send?.({ port: server.port, us: user + system } satisfies Told);
  };
  process.on('message', tell).once('disconnect', () => void server.stop());
  tell();
}

async function told(server: ChildProcess): Promise<Told> {
  const [message] = await once(server, 'message');
  return message as Told;
}

function ask(server: ChildProcess): Promise<Told> {
  const answer = told(server);
  server.send('usage');
  return answer;
}

interface Answered {
  readonly requests: number;
  readonly ms: number;
}

async function load(sides: readonly object[]): Promise<readonly Answered[]> {
  const generator = spawn(process.execPath, [
    fileURLToPath(new URL('./http/pair-load.ts', import.meta.url)),
    JSON.stringify({ sides, turns: 150, turnMs: 15 }),
  ]);
  generator.stderr.pipe(process.stderr);
  return JSON.parse(await text(generator.stdout)) as Answered[];
}

async function compare(): Promise<void> {
  const checkout = process.env['BENCH_BASELINE'];
  const start = (BENCH_SERVER: string, file = fileURLToPath(import.meta.url)) =>
    fork(file, { env: { ...process.env, BENCH_SERVER } });
  const baseline = checkout
    ? start('on', `${checkout}/packages/agent/test/bench/token-requests.bench.ts`)
    : start('off');
  const servers = [baseline, start('on')];
  await Promise.all(servers.map(told));
  const all = '/v1/jobs?namespace=*';
  const ports = await Promise.all(servers.map(ask));
  // Warm up the JIT compiler.
  await load(
    ports.map(({ port }, at) => ({
      port,
      path: '/v1/job/web-7',
      token: at === 0 && !checkout ? '' : secrets.client,
    })),
  );
  for (const [name, path, token] of [
    ['one job, management token', '/v1/job/web-7', secrets.management],
    ['one job, client token', '/v1/job/web-7', secrets.client],
    ['list of 100 jobs, client token', '/v1/jobs', secrets.client],
    ['10,000 jobs of 100 namespaces, management token', all, secrets.management],
    ['… a token that sees 10 of them', all, secrets.client],
    ['… in pages of 100', `${all}&per_page=100`, secrets.client],
  ] as const) {
    const before = await Promise.all(servers.map(ask));
    const answered = await load(
      before.map(({ port }, at) => ({ port, path, token: at === 0 && !checkout ? '' : token })),
    );
    const after = await Promise.all(servers.map(ask));
    const rate = (at: number): number => (1_000 * (answered[at]?.requests ?? 0)) / (answered[at]?.ms ?? 1);
    const us = (at: number): number =>
      ((after[at]?.us ?? 0) - (before[at]?.us ?? 0)) / (answered[at]?.requests ?? 1);
    const percent = (share: number): string => `${Math.round(100 * share)} %`;
    console.log(
      `${name.padEnd(48)} ${Math.round(rate(1))}/s, ${checkout ? 'baseline' : 'without ACLs'} ${Math.round(rate(0))}/s: ${percent(rate(1) / rate(0))}; ` +
        `processor ${us(1).toFixed(0)} us, against ${us(0).toFixed(0)}: ${percent(us(0) / us(1))}`,
    );
  }
  for (const server of servers) server.disconnect();
}

await (process.env['BENCH_SERVER'] === undefined ? compare() : serve());
