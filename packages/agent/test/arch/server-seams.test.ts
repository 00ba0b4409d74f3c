// SPDX-License-Identifier: MPL-2.0
// Tests the server's extension points: each extension takes one new file and one list entry.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changeSources } from './changed-sources.ts';

test('an admission rule can be added with one file and one list entry', async () => {
  const sources = changeSources();
  sources.add(
    'server/admission/rules/owner.ts',
    `export const owner = {
      name: 'owner',
      check: (job) => (job.Meta?.owner ? { warnings: ['owned'] } : { errors: ['a job needs an owner'] }),
    };`,
  );
  sources.addLine('server/admission/rules.ts', {
    entry: 'owner',
    before: '  multiregionRule,',
    from: './rules/owner.ts',
  });
  const found = await sources.run(`
    import { memoryServer, mockJob } from './testing/index.ts';
    import { checkJob } from './server/admission/admission.ts';
    const server = memoryServer();
    await server.start();
    const found = [];
    for (const Meta of [null, { owner: 'me' }]) found.push(await checkJob(server.context, mockJob({ Meta })));
    await server.stop();
    console.log(JSON.stringify(found));
  `);
  assert.deepEqual(found, [
    { errors: ['a job needs an owner'], warnings: [], deniedBy: [] },
    { errors: [], warnings: ['owned'], deniedBy: [] },
  ]);
});

test('an HTTP API with its own dialect can be added on a separate port', async () => {
  const sources = changeSources();
  sources.add(
    'agent/build/catalog-port.ts',
    `import { routes } from '@serai/api';
    const leader = { ...routes.status.leader, name: 'catalog.leader', path: '/v1/catalog/leader' };
    const dialect = {
      tokenHeader: 'X-Consul-Token',
      token: (headers) => headers['x-consul-token'] ?? '',
      namespace: () => '',
      meta: (meta) => (meta ? ['X-Consul-Index', String(meta.Index)] : []),
      failure: (error) => ({ status: 418, text: 'no: ' + error.message, bug: undefined }),
      withWarnings: (value, warnings) => ({ value, warnings }),
    };
    const handle = () => ({ kind: 'json', value: 'here', meta: { Index: 7 }, warnings: ['old'] });
    export const catalogPort = {
      name: 'catalog',
      api: { dialect, routes: [{ route: leader, handle }] },
      options: ({ http }) => http,
    };`,
  );
  sources.addLine('agent/build/http-ports.ts', {
    entry: 'catalogPort',
    before: '];',
    from: './catalog-port.ts',
  });
  const found = await sources.run(`
    import { noAuditor } from '#audit';
    import { nullLogger, nullMetrics, systemClock } from '#base';
    import { FakeAgentInfo, FakeRpc } from './testing/index.ts';
    import { HttpPorts } from './agent/build/http-ports.ts';
    const ports = new Map();
    const lifecycle = { start: async (name, port) => { await port.start(); ports.set(name, port.server ?? port); } };
    const tokens = [];
    const authenticator = {
      authenticate: ({ token }) => {
        tokens.push(token);
        if (token === 'wrong') throw new Error('unknown token');
        return { accessorId: '' };
      },
    };
    const http = { addresses: [{ host: '127.0.0.1', port: 0 }], region: 'global' };
    await new HttpPorts().start(
      { options: { http, catalog: {} }, lifecycle },
      {
        rpc: new FakeRpc(), agent: new FakeAgentInfo(), parseJob: () => ({}), authenticator, auditor: noAuditor,
        clock: systemClock, log: nullLogger, metrics: nullMetrics,
      },
    );
    const ask = async (name, path, token) => {
      const [{ port }] = ports.get(name).addresses();
      const answer = await fetch('http://127.0.0.1:' + port + path, { headers: { 'x-consul-token': token } });
      return [answer.status, answer.headers.get('x-consul-index'), await answer.text()];
    };
    const found = [
      await ask('catalog', '/v1/catalog/leader', 'mine'),
      await ask('catalog', '/v1/catalog/leader', 'wrong'),
      await ask('http', '/v1/catalog/leader', 'mine'),
    ];
    for (const port of ports.values()) await port.stop();
    console.log(JSON.stringify({ found, tokens }));
  `);
  assert.deepEqual(found, {
    found: [
      [200, '7', '{"value":"here","warnings":["old"]}'],
      [418, null, 'no: unknown token'],
      [404, null, ''],
    ],
    tokens: ['mine', 'wrong'],
  });
});
