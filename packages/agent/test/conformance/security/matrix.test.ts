// SPDX-License-Identifier: MPL-2.0
// Tests what each certificate can access over real TLS: every port, every RPC method, and every HTTP route with a
// server and with a client agent as the first hop. The table is test/golden/security/certificates.txt, and
// UPDATE_GOLDEN=1 regenerates it. Review the diff: a new row must be as restrictive as possible.

import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { type RequestOptions, request } from 'node:https';
import { type TestContext, test } from 'node:test';
import { allRoutes, make, Node_Register, type RequestOf, type RpcMethod, Status_Ping } from '@serai/api';
import { AppError, nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import { TlsStore } from '#pki';
import { ConnectionPool, clientPool, connectionFailure, frameError, ServersCaller, secureDial } from '#rpc';
import { type Server, serverEndpoints, serverStreams } from '#server';
import { memoryServer, mockNode, testHttp } from '#testing';
import { ca, type Kind, kinds, otherNode, ownNode, revokedNode, setupOf } from './certificates.ts';

const golden = new URL('../../golden/security/certificates.txt', import.meta.url);
const refusal = /invalid certificate|may not act for node|node secret ID does not match/;
/** Call timeout in milliseconds. Every call responds immediately, but a busy machine can be slow. */
const callMs = 60_000;

const secretOf = (nodeId: string): string => `99999999${nodeId.slice(8)}`;

interface Stage {
  readonly server: Server;
  readonly store: TlsStore;
  readonly address: string;
}

async function stage(t: TestContext): Promise<Stage> {
  const store = new TlsStore(await ca.setup(), { clock: systemClock, log: nullLogger });
  store.setRevoked(({ certified }) => (certified?.holder === revokedNode ? 'revoked' : undefined));
  const server = memoryServer({ dependencies: { tls: store } });
  await server.start();
  t.after(() => server.stop());
  const local = server.localCaller();
  for (const ID of [ownNode, otherNode]) {
    const Node = mockNode({ ID, SecretID: secretOf(ID) });
    await local.call(Node_Register, make(Node_Register.request, { Node, Region: 'global' }));
  }
  await local.stop();
  return { server, store, address: server.context.rpcAddress() };
}

async function poolOf(t: TestContext, kind: Kind): Promise<ConnectionPool> {
  const setup = kind.options === undefined ? undefined : await setupOf(kind);
  const store = new TlsStore(setup, { clock: systemClock, log: nullLogger });
  const pool = new ConnectionPool(clientPool, {
    clock: systemClock,
    log: nullLogger,
    metrics: nullMetrics,
    dial: secureDial({ region: 'global', timeoutMs: callMs }, { clock: systemClock, store }),
  });
  t.after(() => pool.stop());
  return pool;
}

/** Returns arguments that identify a node in every way that a request can. */
function argsFor<M extends RpcMethod>(method: M, nodeId: string, SecretID: string): RequestOf<M> {
  const all: Record<string, unknown> = {
    Region: 'global',
    NodeID: nodeId,
    SecretID,
    Node: mockNode({ ID: nodeId, SecretID }),
    Alloc: [{ ID: nodeId, NodeID: nodeId }],
    Services: [{ ID: 's', ServiceName: 's', NodeID: nodeId }],
    NodeEvents: { [nodeId]: [] },
  };
  const fields = Object.keys(make(method.request, {}) as Record<string, unknown>);
  const given = Object.fromEntries(Object.entries(all).filter(([name]) => fields.includes(name)));
  return make(method.request, given as never) as RequestOf<M>;
}

/** Classifies a call's result. `yes` means that the method was reached, regardless of its response. */
async function outcome(work: Promise<unknown>): Promise<'yes' | 'no' | 'refused'> {
  try {
    await work;
    return 'yes';
  } catch (error) {
    if (connectionFailure(error) && !/deadline|timeout/.test(AppError.from(error).message)) return 'refused';
    return refusal.test(AppError.from(error).message) ? 'no' : 'yes';
  }
}

const byName = (name: string): Kind => {
  const found = kinds.find((kind) => kind.name === name);
  assert.ok(found, name);
  return found;
};

const table = (rows: readonly (readonly string[])[]): string => {
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  return rows
    .map((row) =>
      row
        .map((cell, column) => cell.padEnd(widths[column] ?? 0))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
};

async function portRows(t: TestContext, { address, server }: Stage): Promise<string[][]> {
  const rows = [['certificate', 'rpc port', 'https port']];
  const store = new TlsStore(await ca.setup(), { clock: systemClock, log: nullLogger });
  store.setRevoked(({ certified }) => (certified?.holder === revokedNode ? 'revoked' : undefined));
  const rpc = server.localCaller();
  t.after(() => rpc.stop());
  const { port } = await testHttp(t, { dependencies: { tls: store, rpc } });
  for (const kind of kinds) {
    const ping = async (): Promise<unknown> => {
      const pool = await poolOf(t, kind);
      const args = make(Status_Ping.request, { Region: 'global' });
      return await pool.call(address, { method: Status_Ping, args }, { timeoutMs: callMs });
    };
    const rpcPort = await outcome(ping());
    const { material } = await setupOf(kind);
    const own =
      kind.options === undefined ? {} : { cert: material.certificatePem, key: material.keyPem.reveal() };
    const https = await get({ port, path: '/v1/agent/health', ...own }).then(String, () => 'refused');
    rows.push([
      kind.name,
      rpcPort === 'yes' ? 'in' : 'refused',
      ['refused', '401'].includes(https) ? 'refused' : 'in',
    ]);
  }
  return rows;
}

function get(options: RequestOptions): Promise<number> {
  return new Promise((resolve, reject) => {
    const sent = request(
      { host: '127.0.0.1', servername: 'localhost', ca: ca.issuer.certificatePem, agent: false, ...options },
      (response) => {
        response.resume();
        resolve(response.statusCode ?? 0);
        response.on('error', () => {});
        setImmediate(() => sent.destroy());
      },
    );
    sent.on('error', reject);
    sent.end();
  });
}

/** Certificates that the port accepts, and the node that their calls specify. */
const callers: readonly (readonly [column: string, kind: string, node: string])[] = [
  ['client, own node', 'client', ownNode],
  ['client, other node', 'client', otherNode],
  ['by hand, no secret', 'client made by hand', otherNode],
  ['server of eu', 'server of region eu', ownNode],
  ['server', 'server', ownNode],
];

async function methodRows(t: TestContext): Promise<string[][]> {
  const cells = new Map<string, string[]>();
  for (const [, kind, node] of callers) {
    // Each caller gets its own stage, so that its changes can't affect the next caller's results.
    const { address, server } = await stage(t);
    const pool = await poolOf(t, byName(kind));
    const endpoints = serverEndpoints(server.context);
    const streams = serverStreams(server.context).map(({ method }) => method);
    // The caller with a manually issued certificate sends no node secret.
    const secret = kind === 'client made by hand' ? '' : secretOf(node);
    const seenBy = async (method: RpcMethod): Promise<readonly [string, string]> => {
      const call = pool.call(address, { method, args: argsFor(method, node, secret) }, { timeoutMs: callMs });
      return [method.name, await outcome(call)];
    };
    // Call the node methods first, because a user's call may deregister the node.
    const forNodes = endpoints.filter(({ method }) => method.actsFor !== undefined);
    const calls: (readonly [string, string])[] = [];
    for (const { method } of forNodes) calls.push(await seenBy(method));
    const rest = endpoints.filter(({ method }) => method.actsFor === undefined);
    calls.push(...(await Promise.all(rest.map(({ method }) => seenBy(method)))));
    const opened = streams.map(async (method) => {
      const args = make(method.request, { Region: 'global' } as never) as Record<string, unknown>;
      const stream = await pool.stream(address, { method, args });
      // A restore does not respond until it has received all of its input.
      await stream.send({ Error: { Message: 'EOF', Code: null }, Payload: null }).catch(() => {});
      const first = (async () => {
        for await (const frame of stream.frames()) {
          const error = frameError(frame);
          if (error) throw error;
          return;
        }
      })();
      const seen = await outcome(first);
      stream.close();
      return [`${method.name} (stream)`, seen] as const;
    });
    for (const [name, cell] of [...calls, ...(await Promise.all(opened))])
      cells.set(name, [...(cells.get(name) ?? []), cell]);
  }
  const rows = [...cells]
    .map(([name, row]) => [name, ...row])
    .sort((a, b) => ((a[0] ?? '') < (b[0] ?? '') ? -1 : 1));
  return [['method', ...callers.map(([column]) => column)], ...rows];
}

/**
 * Returns the rows for a user's requests through an agent. The agent's own certificate must not cause them to be
 * denied.
 */
async function routeRows(t: TestContext, { address, server }: Stage): Promise<string[][]> {
  const local = server.localCaller();
  const remote = new ServersCaller(
    { servers: [address], region: 'global' },
    { pool: await poolOf(t, byName('client')), clock: systemClock, random: systemRandom, log: nullLogger },
  );
  t.after(async () => {
    await local.stop();
    await remote.stop();
  });
  const hops = [
    await testHttp(t, { dependencies: { rpc: local } }),
    await testHttp(t, { dependencies: { rpc: remote } }),
  ];
  const rows: string[][] = [];
  for (const route of allRoutes) {
    for (const method of route.methods) {
      const path = route.path.replaceAll(/:\w+/g, ownNode);
      const cells = await Promise.all(
        hops.map(async ({ port }) => {
          const late = AbortSignal.timeout(callMs);
          const put = method === 'GET' ? {} : { body: '{}', headers: { 'content-type': 'application/json' } };
          const answer = await fetch(`http://127.0.0.1:${port}${path}`, {
            method,
            signal: late,
            ...put,
          }).catch(() => undefined);
          if (answer?.status !== 403) {
            await answer?.body?.cancel();
            return 'in';
          }
          return refusal.test(await answer.text()) ? 'no' : 'in';
        }),
      );
      rows.push([`${method} ${route.path}`, ...cells]);
    }
  }
  return [
    ['route', 'server first', 'client agent first'],
    ...rows.sort((a, b) => ((a[0] ?? '') < (b[0] ?? '') ? -1 : 1)),
  ];
}

test('the ports, RPC methods and routes that each certificate can access match the golden matrix', async (t) => {
  const ports = await portRows(t, await stage(t));
  const methods = await methodRows(t);
  const routes = await routeRows(t, await stage(t));
  const text = [
    '# Ports: TLS with verify_server_hostname and verify_https_client',
    table(ports),
    '\n# RPC methods, for certificates that the RPC port lets in: yes, the method was reached; no, the certificate may not',
    table(methods),
    '\n# HTTP routes, for certificates that the HTTPS port lets in (tokens are asked for after it)',
    table(routes),
    '',
  ].join('\n');
  if (process.env['UPDATE_GOLDEN'] === '1') writeFileSync(golden, text);
  assert.ok(existsSync(golden));
  assert.deepEqual(text.split('\n'), readFileSync(golden, 'utf8').split('\n'));
});
