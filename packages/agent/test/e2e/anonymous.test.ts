// SPDX-License-Identifier: MPL-2.0
// Tests what a local user or a task can get from the ports of `serai up` that require no certificate, and what the
// audit log records.

import assert from 'node:assert/strict';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { type IncomingMessage, request as plainRequest } from 'node:http';
import { request as secureRequest } from 'node:https';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type AuditEvent, type Route, routes } from '@serai/api';
import { WebSocket } from 'ws';
import { readEvent } from '#audit';
import { consulApi, nomadApi } from '#http';
import { eventually, type Result, runProgram, waitTimeoutMs } from './stage/program.ts';
import { type AllocFacts, Stage } from './stage/stage.ts';

interface Response {
  readonly status: number;
  readonly text: string;
  readonly index: string;
}

/** A cluster of `serai up` whose catalog listens on a loopback address of its own. */
class Cluster {
  readonly stage: Stage;
  readonly address: string;
  readonly data: string;
  root = '';

  constructor(t: TestContext) {
    t.after(() => this.serai(['down', `-data-dir=${this.data}`, '-stop-tasks']));
    this.stage = new Stage(t);
    this.address = this.stage.address();
    this.data = join(this.stage.directory, 'data');
  }

  async start(): Promise<void> {
    mkdirSync(join(this.stage.directory, 'home'));
    // Another HTTP port leaves the catalog off, whose ports on 127.0.0.1 only one test file at a time can have.
    const ports = ['-http-port=5646', '-ui-port=4649'];
    await this.ok(['up', `-data-dir=${this.data}`, `-bind=${this.address}`, ...ports]);
    await this.ok(['down', `-data-dir=${this.data}`]);
    const path = join(this.data, 'serai.hcl');
    const addresses = ['http', 'https', 'dns'].map((name) => `${name} = "${this.address}"`).join('\n');
    // A logged read shows that a blocking query has arrived.
    const others = readFileSync(path, 'utf8').replace('"evidence"', '"all"');
    writeFileSync(path, `${others}\ncatalog {\nenabled = true\naddresses {\n${addresses}\n}\n}\n`);
    await this.ok(['up', `-data-dir=${this.data}`]);
    this.root = readFileSync(join(this.data, 'machine-token'), 'utf8').trim();
  }

  serai(args: readonly string[]): Promise<Result> {
    const { directory } = this.stage;
    return runProgram(args, { env: { HOME: join(directory, 'home') }, cwd: directory });
  }

  async ok(args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.serai(args);
    assert.equal(code, 0, `serai ${args.join(' ')}:\n${stdout}${stderr}`);
    return stdout;
  }

  /** Sends an HTTP request. `line` is the method and the path. */
  async http(port: 'catalog' | 'browser', line: string, token = '', body: unknown = ''): Promise<Response> {
    const [method, path] = line.split(' ');
    const isCatalog = port === 'catalog';
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const request = (isCatalog ? plainRequest : secureRequest)({
      host: this.address,
      port: isCatalog ? 8500 : 4649,
      method,
      path,
      rejectUnauthorized: false,
      headers: {
        'content-length': Buffer.byteLength(text),
        ...(token && { authorization: `Bearer ${token}` }),
      },
    });
    const [response] = (await once(request.end(text), 'response')) as [IncomingMessage];
    const index = String(response.headers['x-consul-index']);
    return { status: response.statusCode ?? 0, text: (await response.toArray()).join(''), index };
  }

  async put<T>(port: 'catalog' | 'browser', path: string, body: unknown): Promise<T> {
    const { status, text } = await this.http(port, `PUT ${path}`, this.root, body);
    assert.equal(status, 200, `${path}: ${text}`);
    return (text === '' ? undefined : JSON.parse(text)) as T;
  }

  /** Returns the newest log line of each matching call, once there are `count` of them. */
  audited(count: number, matches: (call: AuditEvent) => boolean): Promise<AuditEvent[]> {
    return eventually(`${count} audit records`, waitTimeoutMs, () => {
      const lines = readFileSync(join(this.data, 'audit', 'audit.log'), 'utf8').split('\n');
      const calls = new Map(lines.flatMap((line) => readEvent(line) ?? []).map((call) => [call.ID, call]));
      const found = [...calls.values()].filter(matches);
      return found.length >= count ? found : undefined;
    });
  }
}

interface Token {
  readonly AccessorID: string;
  readonly SecretID: string;
}

/** The name of every object that the test creates, and of every object that it requests without a token. */
const name = 'target';
/** A marker in the contents of those objects. */
const canary = 'canary';

const service = { Name: name, Tags: [canary] };
const check = { Name: name, TTL: '1h', Notes: canary };
const script = { Name: 'script', Args: ['/bin/true'], Interval: '1s' };
const intention = { SourceName: 'web', DestinationName: name, Action: 'allow', Description: canary };
const key = { Key: Buffer.alloc(32).toString('base64') };

/** Valid bodies and parameters, so that requests get as far as authorization. Other writes send `{}`. */
const inputs: Readonly<Record<string, { readonly query?: string; readonly body?: unknown }>> = {
  'PUT /v1/agent/maintenance': { query: 'enable=true' },
  'PUT /v1/agent/service/maintenance/:id': { query: 'enable=true' },
  'PUT /v1/agent/service/register': { body: { Name: 'other', Check: script } },
  'PUT /v1/agent/check/register': { body: script },
  'PUT /v1/agent/check/update/:id': { body: { Status: 'passing' } },
  'PUT /v1/catalog/register': { body: { Node: 'other', Address: '127.0.0.1' } },
  'PUT /v1/catalog/deregister': { body: { Node: name } },
  'PUT /v1/coordinate/update': { body: { Node: name, Coord: { Vec: [0, 0, 0, 0, 0, 0, 0, 0] } } },
  'PUT /v1/txn': { body: [{ KV: { Verb: 'get', Key: name } }] },
  'POST /v1/query': { body: { Name: 'other', Service: { Service: name } } },
  'PUT /v1/query/:id': { body: { Name: 'other', Service: { Service: name } } },
  'POST /v1/acl/login': { body: { AuthMethod: name, BearerToken: 'none' } },
  'POST /v1/operator/keyring': { body: key },
  'GET /v1/acl/explain': { query: 'resource=key&name=target' },
  'GET /v1/connect/intentions/match': { query: 'by=source&name=target' },
  'GET /v1/connect/intentions/check': { query: 'source=web&destination=target' },
  'GET /v1/connect/intentions/exact': { query: 'source=web&destination=target' },
  'PUT /v1/connect/intentions/exact': { query: 'source=web&destination=target', body: { Action: 'allow' } },
  'DELETE /v1/connect/intentions/exact': { query: 'source=web&destination=target' },
  'POST /v1/connect/intentions': { body: intention },
  'PUT /v1/connect/intentions/:id': { body: intention },
  'PUT /v1/connect/ca/configuration': { body: { Provider: 'consul', Config: { LeafCertTTL: '1h' } } },
  'POST /v1/agent/connect/authorize': {
    body: { Target: name, ClientCertURI: 'spiffe://x.consul/ns/default/dc/dc1/svc/web' },
  },
  'PUT /v1/config': {
    body: { Kind: 'service-intentions', Name: name, Sources: [{ Name: 'web', Action: 'allow' }] },
  },
};

/** Lists that are filtered by the caller's permissions, and so are empty. */
const filtered = [
  '/v1/agent/members',
  '/v1/catalog/nodes',
  '/v1/catalog/service/:name',
  '/v1/catalog/connect/:name',
  '/v1/catalog/gateway-services/:name',
  '/v1/health/node/:name',
  '/v1/health/checks/:name',
  '/v1/health/state/:name',
  '/v1/health/service/:name',
  '/v1/health/connect/:name',
  '/v1/health/ingress/:name',
  '/v1/session/info/:id',
  '/v1/session/node/:name',
  '/v1/session/list',
  '/v1/query',
  '/v1/query/',
  '/v1/event/list',
  '/v1/coordinate/nodes',
  '/v1/connect/intentions',
  '/v1/config/:kind',
  '/v1/peerings',
  '/v1/exported-services',
  '/v1/internal/ui/oidc-auth-methods',
  '/v1/agent/services',
  '/v1/agent/checks',
  '/v1/catalog/services',
  '/v1/catalog/node/:name',
];

/** Routes that respond without a token, with all that they may return. Every other route must deny the request. */
const open: Readonly<Record<string, RegExp>> = {
  ...Object.fromEntries(filtered.map((path) => [`GET ${path}`, /^200 (\[\]|\{\}|null)$/])),
  'GET /v1/agent/version': /^200 \{"SHA":"",/,
  'GET /v1/status/leader': /^200 "[\d.:]+"$/,
  'GET /v1/status/peers': /^200 \["[\d.:]+"\]$/,
  'GET /v1/catalog/datacenters': /^200 \["dc1"\]$/,
  'GET /v1/catalog/node-services/:name': /^200 \{"Node":null,"Services":null\}$/,
  'GET /v1/coordinate/datacenters': /^200 .*"Coordinates":\[\]/,
  'GET /v1/coordinate/node/:name': /^404 $/,
  'PUT /v1/txn': /^409 \{"Results":null,.*Permission denied/,
  'GET /v1/query/:id/execute': /^200 .*"Nodes":\[\]/,
  'GET /v1/acl/replication': /^200 \{"Enabled":false,/,
  'GET /v1/acl/explain': /^200 \{"Allowed":false,.*"Anonymous Token"/,
  'GET /v1/connect/ca/roots': /^200 .*"Roots":\[\]/,
  'GET /v1/agent/connect/ca/roots': /^200 .*"Roots":\[\]/,
  'GET /v1/connect/intentions/match': /^200 \{"target":null\}$/,
  'GET /v1/connect/intentions/exact': /^404 /,
  'GET /v1/connect/intentions/:id': /^404 /,
  'GET /v1/connect/ca/configuration': /^200 .*"Config":\{"LeafCertTTL":"72h"\}/,
  'DELETE /v1/config/:kind': /^200 \{\}$/,
};

/** Routes of the service mesh that are not implemented. */
const unimplemented = /^\w+ \/v1\/discovery-chain/;

async function sweepCatalog(cluster: Cluster): Promise<void> {
  await cluster.put('catalog', `/v1/kv/${name}`, canary);
  await cluster.put('catalog', '/v1/agent/service/register', service);
  await cluster.put('catalog', '/v1/agent/check/register', check);
  await cluster.put('catalog', `/v1/event/fire/${name}`, canary);
  const external = {
    Node: name,
    Address: '127.0.0.1',
    NodeMeta: { canary },
    Service: { Service: name, Tags: [canary] },
  };
  await cluster.put('catalog', '/v1/catalog/register', external);
  const session = await cluster.put<{ ID: string }>('catalog', '/v1/session/create', { Name: canary });
  const query = await cluster.http('catalog', 'POST /v1/query', cluster.root, {
    Name: name,
    Service: { Service: name },
  });
  const stored = await cluster.http('catalog', 'POST /v1/connect/intentions', cluster.root, intention);
  const ids = {
    connect: (JSON.parse(stored.text) as { ID: string }).ID,
    session: session.ID,
    query: (JSON.parse(query.text) as { ID: string }).ID,
  };
  const unexpected: string[] = [];
  for (const { route } of consulApi.routes) {
    const line = `${route.methods[0]} ${route.path}`;
    const [, area = ''] = /^\/v1\/(session|query|connect)\/.*:(id|uuid)/.exec(route.path) ?? [];
    const { query: search = '', body = route.methods[0] === 'GET' ? '' : {} } = inputs[line] ?? {};
    const value = route.path.includes(':address')
      ? cluster.address
      : (ids[area as 'session'] ?? (route.path.includes(':state') ? 'any' : name));
    const { status, text } = await cluster.http(
      'catalog',
      `${line.replace(/:\w+/g, value)}?${search}`,
      '',
      body,
    );
    assert.ok(!text.includes(canary), `${line} returns ${text}`);
    // The variant of a route without its name may also just say that the name is missing.
    const isIncomplete = route.name.endsWith('.none') && status >= 400;
    const isExpected =
      open[line]?.test(`${status} ${text.trim()}`) ??
      (status === 403 || isIncomplete || (status === 501 && unimplemented.test(line)));
    if (!isExpected) unexpected.push(`${line}: ${status} ${text.trim()}`);
  }
  assert.deepEqual(unexpected, []);
  assert.equal((await cluster.http('catalog', 'GET /debug/pprof/heap')).status, 404);
  assert.equal((await cluster.http('catalog', `GET /v1/kv/${name}?raw`, cluster.root)).text, canary);
}

/** Routes of the browser port that need no token: ways to log in, public keys, and signed webhooks. */
const openToBrowsers: Readonly<Record<string, RegExp>> = {
  'acl-auth-methods.list': /^200 \[\]$/,
  'well-known.keys': /^200 \{"keys":\[(?!.*"d":)/,
  'well-known.discovery': /^404 /,
  'acl-tokens.exchange': /^4\d\d /,
  'acl-sessions.create': /^4\d\d /,
  'login.jwt': /^4\d\d /,
  'login.oidc-auth-url': /^4\d\d /,
  'login.oidc-complete-auth': /^4\d\d /,
  'git-source.hook': /^40[13] /,
};

/** Routes that don't validate a token, and return only health and addresses. */
const ignoresToken = /^(agent\.health|status\.(leader|peers|regions))$/;

async function sweepBrowserPort(cluster: Cluster): Promise<void> {
  const unexpected: string[] = [];
  const request = async (route: Route, method: string, token: string): Promise<void> => {
    const line = `${method} ${route.path.replace(/:\w+/g, name)}`;
    const { status, text } = await cluster.http(
      'browser',
      line,
      token,
      route.request.kind === 'json' ? {} : '',
    );
    if (token !== '' && ignoresToken.test(route.name)) return;
    if (!(openToBrowsers[route.name] ?? /^403 /).test(`${status} ${text.trim()}`))
      unexpected.push(`${route.name} with token "${token}": ${status} ${text.slice(0, 200)}`);
  };
  for (const { route } of nomadApi.routes)
    for (const method of route.methods)
      for (const token of ['', 'invalid']) await request(route, method, token);
  assert.deepEqual(unexpected, []);
}

async function bootstrap(cluster: Cluster): Promise<void> {
  const attempt = (token: string): Promise<Response> =>
    cluster.http('catalog', 'PUT /v1/acl/bootstrap', token);
  const client = await cluster.put<Token>('browser', '/v1/acl/token', { Type: 'client', Policies: ['none'] });
  for (const token of ['', client.SecretID]) assert.equal((await attempt(token)).status, 403);
  assert.equal((await attempt(cluster.root)).status, 200);
  const [, index = ''] = /reset index: (\d+)/.exec((await attempt(cluster.root)).text) ?? [];
  writeFileSync(join(cluster.data, 'catalog', 'acl-bootstrap-reset'), index);
  assert.equal((await attempt('')).status, 403);
  assert.equal((await attempt(cluster.root)).status, 200);
}

async function catalogToken(cluster: Cluster): Promise<void> {
  await cluster.put('catalog', '/v1/acl/policy', {
    Name: 'app',
    Rules: 'key_prefix "app" { policy = "write" }',
  });
  const token = await cluster.put<Token>('catalog', '/v1/acl/token', { Policies: [{ Name: 'app' }] });
  await cluster.http('catalog', `PUT /v1/kv/app/a?token=${token.SecretID}`, '', 'one');
  const [write] = await cluster.audited(1, ({ Endpoint }) => Endpoint === '/v1/kv/app/a');
  assert.equal(write?.AccessorID, token.AccessorID);

  let reads = 0;
  const watch = async (meanwhile: () => Promise<unknown>): Promise<Response> => {
    const { index } = await cluster.http('catalog', 'GET /v1/kv/app/a', token.SecretID);
    const waiting = cluster.http('catalog', `GET /v1/kv/app/a?raw&index=${index}`, token.SecretID);
    reads += 2;
    await cluster.audited(reads, ({ Endpoint, Verb }) => Endpoint === '/v1/kv/app/a' && Verb === 'GET');
    await meanwhile();
    await cluster.put('catalog', '/v1/kv/app/a', `value ${reads}`);
    return await waiting;
  };
  assert.equal((await watch(async () => {})).text, 'value 2');
  const revoked = await watch(() =>
    cluster.http('catalog', `DELETE /v1/acl/token/${token.AccessorID}`, cluster.root),
  );
  assert.deepEqual([revoked.status, revoked.text], [403, 'ACL not found']);
}

async function foreignCheck(cluster: Cluster): Promise<void> {
  await cluster.put('catalog', '/v1/agent/service/register', { Name: 'own' });
  await cluster.put('catalog', '/v1/agent/check/register', { Name: 'of-node', TTL: '1h' });
  const ServiceIdentities = [{ ServiceName: 'own' }];
  const { SecretID } = await cluster.put<Token>('catalog', '/v1/acl/token', { ServiceIdentities });
  const register = async (Name: string): Promise<number> => {
    const body = { Name, ServiceID: 'own', TTL: '1h' };
    return (await cluster.http('catalog', 'PUT /v1/agent/check/register', SecretID, body)).status;
  };
  assert.deepEqual([await register('of-own'), await register('of-node')], [200, 403]);
}

const job = (provider: string): string => `job "web" {
  group "g" {
    network {
      port "p" {}
    }
    task "t" {
      driver = "raw_exec"
      config {
        command = "/bin/sleep"
        args    = ["1000"]
      }
      service {
        name     = "Consul"
        port     = "p"
        provider = "${provider}"
      }
      service {
        name     = "web"
        port     = "p"
        tags     = ["${provider}"]
        provider = "${provider}"
      }
    }
  }
}
`;

async function reservedService(cluster: Cluster): Promise<void> {
  const run = (provider: string): Promise<Result> =>
    cluster.serai(['job', 'run', '-detach', cluster.stage.file('web.nomad.hcl', job(provider))]);
  const instances = async (of: string): Promise<{ ServiceID: string; ServiceTags: string[] }[]> =>
    JSON.parse((await cluster.http('catalog', `GET /v1/catalog/service/${of}`, cluster.root)).text);
  for (const provider of ['consul', 'nomad']) {
    const warned = await run(provider);
    assert.match(warned.stdout + warned.stderr, /"consul" is reserved.*will not appear in the catalog/);
    // The tag shows that this version's services have been registered.
    await eventually('the other service', waitTimeoutMs, async () =>
      (await instances('web')).find(({ ServiceTags }) => ServiceTags.includes(provider)),
    );
    const names = Object.keys(
      JSON.parse((await cluster.http('catalog', 'GET /v1/catalog/services', cluster.root)).text),
    );
    assert.deepEqual(
      names.filter((name) => /^consul/i.test(name)),
      ['consul'],
    );
    assert.deepEqual(
      (await instances('consul')).map(({ ServiceID }) => ServiceID),
      ['consul'],
    );
  }
  const own = await cluster.serai(['service', 'info', '-provider=nomad', '-json', 'Consul']);
  assert.equal(JSON.parse(own.stdout).length, 1, 'the service exists outside the catalog');
}

async function execSessions(cluster: Cluster): Promise<void> {
  const [alloc] = await eventually('a running task', waitTimeoutMs, async () => {
    const allocs = JSON.parse(
      (await cluster.http('browser', 'GET /v1/allocations', cluster.root)).text,
    ) as AllocFacts[];
    return allocs[0]?.ClientStatus === 'running' ? allocs : undefined;
  });
  const tokenWith = async (Name: string, capabilities: readonly string[]): Promise<Token> => {
    const Rules = `namespace "default" { capabilities = ${JSON.stringify(capabilities)} }`;
    await cluster.put('browser', `/v1/acl/policy/${Name}`, { Name, Rules });
    return await cluster.put('browser', '/v1/acl/token', { Name, Type: 'client', Policies: [Name] });
  };
  const reader = await tokenWith('reader', ['read-job']);
  const admin = await tokenWith('admin', ['alloc-exec', 'alloc-node-exec']);
  // The upgrade request has the reader's token; the token of the handshake is the one that counts.
  const session = async ({ SecretID }: Token): Promise<unknown> => {
    const query = new URLSearchParams({ task: 't', ws_handshake: 'true', command: '["/bin/sleep","987"]' });
    const socket = new WebSocket(
      `wss://${cluster.address}:4649/v1/client/allocation/${alloc?.ID}/exec?${query}`,
      {
        rejectUnauthorized: false,
        headers: { 'x-nomad-token': reader.SecretID },
      },
    );
    await once(socket, 'open');
    socket.send(JSON.stringify({ version: 1, auth_token: SecretID }));
    return await once(socket, 'close');
  };
  const shells = async (): Promise<AuditEvent[]> => {
    const { text } = await cluster.http(
      'browser',
      `GET ${routes.audit.search.path}?kind=shell&object=${alloc?.ID}`,
      cluster.root,
    );
    return JSON.parse(text).Calls;
  };
  await session(reader);
  const closed = session(admin);
  const running = await eventually('a running session', waitTimeoutMs, async () =>
    (await shells()).find(({ Status }) => Status === 200),
  );
  assert.deepEqual([running.Object, running.Job, running.Program], [alloc?.ID, 'web', '/bin/sleep']);
  await cluster.http('browser', `DELETE /v1/acl/token/${admin.AccessorID}`, cluster.root);
  await closed;
  const calls = await cluster.audited(2, ({ Object: id, Status }) => id === alloc?.ID && Status > 0);
  assert.deepEqual(
    (await shells()).map(({ TokenName, Status }) => `${TokenName} ${Status}`),
    ['admin 200', 'reader 403'],
  );
  assert.deepEqual(
    calls.map((call) => [
      call.TokenName,
      call.Status,
      call.Job,
      call.Program,
      call.Address.startsWith('127.'),
    ]),
    [
      ['reader', 403, 'web', '/bin/sleep', true],
      ['admin', 101, 'web', '/bin/sleep', true],
    ],
  );
}

async function crossOrigin({ address, root }: Cluster): Promise<void> {
  const createFrom = async (origin: string): Promise<string> => {
    const request = secureRequest(`https://${address}:4649/v1/namespace/new`, {
      method: 'PUT',
      rejectUnauthorized: false,
      headers: { origin, authorization: `Bearer ${root}` },
    });
    const [response] = (await once(request.end('{"Name":"new"}'), 'response')) as [IncomingMessage];
    return `${response.statusCode} ${(await response.toArray()).join('')}`;
  };
  assert.match(await createFrom('https://other.test'), /^403 .*cross-origin requests may not make changes/);
  assert.match(await createFrom(`https://${address}:4649`), /^200 /);
}

/** Leaves the agent with a default token. */
async function dnsPort(cluster: Cluster): Promise<void> {
  await cluster.put('catalog', '/v1/catalog/register', {
    Node: 'db',
    Address: '127.0.0.2',
    Service: { Service: 'db' },
  });
  const resolve = (host: string): Promise<string[]> => {
    // A new resolver has no cached response.
    const resolver = new Resolver();
    resolver.setServers([`${cluster.address}:8600`]);
    return resolver.resolve4(host);
  };
  const hosts = ['db.service.consul', 'db.node.consul'];
  for (const host of hosts) await assert.rejects(resolve(host), { code: 'ENOTFOUND' });
  const Rules = 'service_prefix "" { policy = "read" }\nnode_prefix "" { policy = "read" }';
  await cluster.put('catalog', '/v1/acl/policy', { Name: 'dns', Rules });
  const { SecretID } = await cluster.put<Token>('catalog', '/v1/acl/token', { Policies: [{ Name: 'dns' }] });
  await cluster.put('catalog', '/v1/agent/token/default', { Token: SecretID });
  for (const host of hosts)
    assert.deepEqual(await eventually(host, waitTimeoutMs, () => resolve(host)), ['127.0.0.2']);
}

test('a cluster created by serai up', async (t) => {
  const cluster = new Cluster(t);
  await cluster.start();
  await t.test('no catalog route exposes data without a token', () => sweepCatalog(cluster));
  await t.test('no route on the browser port exposes data without a token', () => sweepBrowserPort(cluster));
  await t.test("only the region's management token bootstraps the catalog, also after a reset", () =>
    bootstrap(cluster),
  );
  await t.test('on the browser port, only a machine token bootstraps the ACLs', async () => {
    const attempt = (token: string) => cluster.http('browser', 'PUT /v1/acl/bootstrap', token);
    const other = await cluster.put<Token>('browser', '/v1/acl/token', { Type: 'management' });
    assert.match((await attempt('00000000-0000-0000-0000-000000000001')).text, /denied|not found/);
    assert.match((await attempt(other.SecretID)).text, /only a server's own machine/);
    assert.equal((await attempt(cluster.root)).status, 200);
  });
  await t.test('a catalog token is audited, and can run blocking queries while it is valid', () =>
    catalogToken(cluster),
  );
  await t.test("a service's token can't replace a check of the node", () => foreignCheck(cluster));
  await t.test('no job registers the service "consul"', () => reservedService(cluster));
  await t.test('each exec session has one audit record with its actual outcome', () => execSessions(cluster));
  await t.test('a page of another origin changes nothing, even with a token', () => crossOrigin(cluster));
  await t.test('the DNS port resolves no service or node until the agent has a default token', () =>
    dnsPort(cluster),
  );
});
