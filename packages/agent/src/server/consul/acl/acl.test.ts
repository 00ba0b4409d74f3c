// SPDX-License-Identifier: MPL-2.0
// Tests Consul ACLs on a server: which requests are allowed, which are denied, and the error messages.

import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import {
  Catalog_Deregister,
  Catalog_Register,
  Catalog_ServiceInstances,
  CatalogACL_Apply,
  CatalogACL_Bootstrap,
  CatalogACL_Explain,
  CatalogACL_Login,
  CatalogACL_Logout,
  CatalogACL_Read,
  CatalogAuthMethod,
  CatalogBindingRule,
  CatalogCheck,
  CatalogNode,
  CatalogPolicy,
  CatalogRole,
  CatalogService,
  CatalogSession,
  CatalogToken,
  Coordinate_Update,
  KVS_Apply,
  KVS_Read,
  KvPair,
  make,
  NodeCoordinate,
  PreparedQuery,
  PreparedQuery_Apply,
  type ReplyOf,
  type RequestOf,
  type RpcMethod,
  Session_Apply,
  Session_Renew,
  Txn_Apply,
  TxnOp,
  UserEvent,
  UserEvent_Fire,
} from '@serai/api';
import { SignJWT } from 'jose';
import { AppError } from '#base';
import { TestCluster } from '#testing';

const noObject = { Token: null, Policy: null, Role: null, AuthMethod: null, BindingRule: null };

class Bench {
  readonly server: TestCluster;
  root = '';
  constructor(server: TestCluster) {
    this.server = server;
  }

  static async create(t: TestContext): Promise<Bench> {
    const catalogAcl = {
      enabled: true,
      allowByDefault: false,
      datacenter: 'dc1',
      initialManagement: null,
      resetFile: '',
    };
    const bench = new Bench(await TestCluster.start(t, { options: { catalog: true, catalogAcl } }));
    const { Token } = await bench.call(CatalogACL_Bootstrap, {}, '');
    bench.root = Token?.SecretID ?? '';
    return bench;
  }

  async call<M extends RpcMethod>(method: M, args: object, token = this.root): Promise<ReplyOf<M>> {
    const full = make(method.request, {
      Region: 'global',
      AuthToken: token,
      ...args,
    } as never) as RequestOf<M>;
    return await this.server.rpc.call(method, full);
  }

  async set(given: object, op = 'set', token = this.root): Promise<ReplyOf<typeof CatalogACL_Apply>> {
    return await this.call(CatalogACL_Apply, { ...noObject, ...given, Op: op }, token);
  }

  /** Creates a token with these rules. */
  async tokenWith(name: string, Rules: string): Promise<CatalogToken> {
    await this.set({ Policy: make(CatalogPolicy, { Name: name, Rules }) });
    const made = await this.set({ Token: make(CatalogToken, { Policies: [{ ID: '', Name: name }] }) });
    assert.ok(made.Token);
    return made.Token;
  }

  async refused(work: Promise<unknown>, text: RegExp, status?: number): Promise<void> {
    await assert.rejects(work, (error) => {
      const { message, status: has } = AppError.from(error);
      assert.match(message, text);
      if (status !== undefined) assert.equal(has, status);
      return true;
    });
  }
}

test('bootstrap succeeds only once, and requests without a valid token are denied', async (t) => {
  const bench = await Bench.create(t);
  await bench.refused(
    bench.call(CatalogACL_Bootstrap, {}, ''),
    /^Permission denied: ACL bootstrap no longer allowed \(reset index: \d+\)/,
    403,
  );
  await bench.refused(
    bench.set({ Policy: make(CatalogPolicy, { Name: 'x' }) }, 'set', ''),
    /^Permission denied/,
    403,
  );
  await bench.refused(bench.call(KVS_Read, { Key: 'a' }, ''), /^Permission denied/, 403);
  await bench.refused(bench.call(KVS_Read, { Key: 'a' }, 'nobody'), /ACL not found/, 403);
});

test('every write is denied without a token', async (t) => {
  const bench = await Bench.create(t);
  const Node = make(CatalogNode, { Node: 'n', Address: '10.0.0.1' });
  await bench.call(Catalog_Register, { Node });
  const Session = make(CatalogSession, { Node: 'n', Behavior: 'release' });
  const { ID } = await bench.call(Session_Apply, { Op: 'create', Session: Session });
  const Pair = make(KvPair, { Key: 'a', Value: 'eA==' });
  const tries: readonly (readonly [RpcMethod, object])[] = [
    [Catalog_Register, { Node: { ...Node, Address: '10.0.0.2' } }],
    [Catalog_Deregister, { Node: 'n' }],
    [KVS_Apply, { Op: 'set', Pair }],
    [Session_Apply, { Op: 'create', Session: Session }],
    [Session_Apply, { Op: 'destroy', Session: make(CatalogSession, { ID }) }],
    [Session_Renew, { SessionID: ID }],
    [
      PreparedQuery_Apply,
      { Op: 'create', Query: make(PreparedQuery, { Name: 'q', Service: { Service: 'web' } as never }) },
    ],
    [Coordinate_Update, { Coordinate: make(NodeCoordinate, { Node: 'n' }) }],
    [UserEvent_Fire, { Event: make(UserEvent, { Name: 'e' }) }],
    [CatalogACL_Apply, { ...noObject, Policy: make(CatalogPolicy, { Name: 'x' }), Op: 'set' }],
  ];
  for (const [method, args] of tries)
    await assert.rejects(
      bench.call(method, args, ''),
      /Permission denied/,
      `${method.name} ${JSON.stringify(args)}`,
    );
  const { Errors } = await bench.call(
    Txn_Apply,
    { Ops: [make(TxnOp, { KV: { Verb: 'set', Key: 'a' } as never })] },
    '',
  );
  assert.match(Errors?.[0]?.What ?? '', /Permission denied/);
});

test('a policy change or token deletion takes effect on the next call', async (t) => {
  const bench = await Bench.create(t);
  const token = await bench.tokenWith('reader', 'key_prefix "a/" { policy = "read" }');
  const read = (Key: string): Promise<unknown> => bench.call(KVS_Read, { Key }, token.SecretID);
  await read('a/x');
  await bench.refused(read('b/x'), /^Permission denied/);
  const policy = (await bench.call(CatalogACL_Read, { Kind: 'policy', Name: 'reader' })).Policy;
  await bench.set({ Policy: { ...policy, Rules: 'key_prefix "b/" { policy = "read" }' } });
  await read('b/x');
  await bench.refused(read('a/x'), /^Permission denied/);
  const { AccessorID } = token;
  await bench.set({ Token: make(CatalogToken, { AccessorID }) }, 'delete');
  await bench.refused(read('b/x'), /ACL not found/);
});

test('write permission on a service allows registering it on an existing node, but not changing the node', async (t) => {
  const bench = await Bench.create(t);
  const Node = make(CatalogNode, { Node: 'n1', Address: '10.0.0.1' });
  const register = (Service: string, token: string, more: object = {}): Promise<unknown> => {
    const service = make(CatalogService, { ID: 'one', Service });
    return bench.call(Catalog_Register, { Node, Service: service, ...more }, token);
  };
  const { SecretID } = await bench.tokenWith('web', 'service "web" { policy = "write" }');
  const refused = /^Permission denied/;
  await bench.refused(register('web', SecretID), refused);
  await bench.call(Catalog_Register, { Node });
  await register('web', SecretID);
  await bench.refused(register('db', SecretID), refused);
  const Checks = [make(CatalogCheck, { Node: 'n1', CheckID: 'c', Name: 'c' })];
  await bench.refused(register('web', SecretID, { Checks }), refused);
  await bench.refused(register('web', SecretID, { Node: { ...Node, Address: '10.0.0.2' } }), refused);
  await register('db', bench.root);
  await bench.refused(register('web', SecretID), refused);
});

test('a repeated query returns the cached list until permissions or services change', async (t) => {
  const bench = await Bench.create(t);
  const offer = async (Node: string) =>
    await bench.call(Catalog_Register, {
      Node: make(CatalogNode, { Node, Address: '192.0.2.1' }),
      Service: make(CatalogService, { Service: 'web' }),
    });
  for (const node of ['open', 'shut']) await offer(node);
  const rules = 'service "web" { policy = "read" } node_prefix "open" { policy = "read" }';
  const { SecretID, Policies } = await bench.tokenWith('reader', rules);
  const seen = async () =>
    (await bench.call(Catalog_ServiceInstances, { ServiceName: 'web' }, SecretID)).Instances;
  const first = await seen();
  assert.deepEqual(
    first?.map(({ Node }) => Node.Node),
    ['open'],
  );
  assert.equal(await seen(), first);
  await offer('open-too');
  assert.equal((await seen())?.length, 2);
  await bench.set({
    Policy: make(CatalogPolicy, {
      ID: Policies?.[0]?.ID ?? '',
      Name: 'reader',
      Rules: 'service "web" { policy = "read" }',
    }),
  });
  assert.deepEqual(await seen(), []);
});

test('a policy applies only in its datacenters', async (t) => {
  const bench = await Bench.create(t);
  const Policy = make(CatalogPolicy, {
    Name: 'there',
    Rules: 'key_prefix "" { policy = "read" }',
    Datacenters: ['dc2'],
  });
  await bench.set({ Policy });
  const made = await bench.set({ Token: make(CatalogToken, { Policies: [{ ID: '', Name: 'there' }] }) });
  await bench.refused(bench.call(KVS_Read, { Key: 'a' }, made.Token?.SecretID), /^Permission denied/);
});

test('secrets are returned once and stored as hashes', async (t) => {
  const bench = await Bench.create(t);
  const { AccessorID, SecretID } = await bench.tokenWith('p', 'operator = "read"');
  assert.match(SecretID, /^[0-9a-f-]{36}$/);
  const { Token } = await bench.call(CatalogACL_Read, { Kind: 'token', ID: AccessorID });
  assert.equal(Token?.SecretID, '<hidden>');
  const rows = [...bench.server.server.context.store.snapshot().list('catalogTokens')];
  assert.equal(JSON.stringify(rows).includes(SecretID), false);
  const own = await bench.call(CatalogACL_Read, { Kind: 'token', ID: 'self' }, SecretID);
  assert.equal(own.Token?.SecretID, SecretID);
});

test("errors use Consul's messages", async (t) => {
  const bench = await Bench.create(t);
  const token = (fields: object, op?: string): Promise<unknown> =>
    bench.set({ Token: make(CatalogToken, fields) }, op);
  const policy = (fields: object): Promise<unknown> => bench.set({ Policy: make(CatalogPolicy, fields) });
  await policy({ Name: 'known' });
  const cases: readonly (readonly [Promise<unknown>, RegExp])[] = [
    [policy({}), /^Invalid Policy: no Name is set$/],
    [
      policy({ Name: 'a b' }),
      /^Invalid Policy: invalid Name\. Only alphanumeric characters, '-' and '_' are allowed$/,
    ],
    [policy({ Name: 'known' }), /^Invalid Policy: A Policy with Name "known" already exists$/],
    [policy({ ID: '11111111-0000-0000-0000-000000000000', Name: 'x' }), /^cannot find policy 11111111/],
    [policy({ Name: 'x', Rules: 'node "a" { policy = "wrte" }' }), /^Invalid node policy: /],
    [token({ Policies: [{ ID: '', Name: 'nope' }] }), /^No such ACL policy with name "nope"$/],
    [
      token({ AccessorID: '00000000-0000-0000-0000-000000000002' }, 'delete'),
      /^Delete operation not permitted on the anonymous token$/,
    ],
    [bench.set({ Role: make(CatalogRole, { Name: '' }) }), /^Invalid Role: no Name is set$/],
  ];
  for (const [work, text] of cases) await bench.refused(work, text, 500);
  const self = await bench.call(CatalogACL_Read, { Kind: 'token', ID: 'self' });
  await bench.refused(
    token({ AccessorID: self.Token?.AccessorID }, 'delete'),
    /^Deletion of the request's authorization token/,
  );
  const ttl = bench.call(CatalogACL_Apply, {
    ...noObject,
    Op: 'set',
    Token: make(CatalogToken, {}),
    ExpirationTTL: '5s',
  });
  await bench.refused(ttl, /^ExpirationTime cannot be less than 1m0s in the future \(was 5s\)$/);
});

test('a denial names the token and the missing permission', async (t) => {
  const bench = await Bench.create(t);
  const { SecretID, AccessorID } = await bench.tokenWith('p', 'key "a" { policy = "read" }');
  const write = (token: string): Promise<unknown> =>
    bench.call(KVS_Apply, { Op: 'set', Pair: make(KvPair, { Key: 'a' }) }, token);
  const lacks = 'lacks permission \'key:write\' on "a"';
  await bench.refused(
    write(SecretID),
    new RegExp(`^Permission denied: token with AccessorID '${AccessorID}' ${lacks}$`),
  );
  await bench.refused(
    write(''),
    new RegExp(`^Permission denied: anonymous token ${lacks}\\. The anonymous token is used`),
  );
  const { Errors } = await bench.call(
    Txn_Apply,
    { Ops: [make(TxnOp, { KV: { Verb: 'delete-tree', Key: 'a' } as never })] },
    SecretID,
  );
  assert.match(Errors?.[0]?.What ?? '', new RegExp(`${lacks}$`));
});

test('the built-in read-only policy allows reads, denies writes and cannot be modified', async (t) => {
  const bench = await Bench.create(t);
  const Policies = [{ ID: '', Name: 'builtin/global-read-only' }];
  const { Token } = await bench.set({ Token: make(CatalogToken, { Policies }) });
  const secret = Token?.SecretID ?? '';
  await bench.call(KVS_Read, { Key: 'a' }, secret);
  await bench.call(CatalogACL_Read, { Kind: 'policy', Name: 'p' }, secret);
  const Pair = make(KvPair, { Key: 'a' });
  await bench.refused(bench.call(KVS_Apply, { Op: 'set', Pair }, secret), /lacks permission 'key:write'/);
  await bench.refused(bench.set({ Token: make(CatalogToken, {}) }, 'set', secret), /'acl:write'/);
  const ID = Token?.Policies?.[0]?.ID ?? '';
  const change = make(CatalogPolicy, { ID, Name: 'mine', Rules: 'acl = "write"' });
  await bench.refused(
    bench.set({ Policy: change }),
    /^Changing the Rules for the builtin builtin\/global-read-only/,
  );
  await bench.refused(bench.set({ Policy: change }, 'delete'), /^Delete operation not permitted/);
});

test('before bootstrap, a request with a token is told to bootstrap the ACL system', async (t) => {
  const catalogAcl = {
    enabled: true,
    allowByDefault: false,
    datacenter: 'dc1',
    initialManagement: null,
    resetFile: '',
  };
  const bench = new Bench(await TestCluster.start(t, { options: { catalog: true, catalogAcl } }));
  const read = bench.call(KVS_Read, { Key: 'a' }, 'somebody');
  await bench.refused(read, /^ACL system must be bootstrapped before.*: ACL not found$/, 403);
});

test('an explanation names the matching rule or the missing one', async (t) => {
  const bench = await Bench.create(t);
  const { SecretID } = await bench.tokenWith('web', 'service_prefix "web" { policy = "read" }');
  const explain = (Access: string): Promise<ReplyOf<typeof CatalogACL_Explain>> =>
    bench.call(CatalogACL_Explain, { Resource: 'service', Name: 'web-1', Access }, SecretID);
  const allowed = await explain('read');
  assert.deepEqual(
    [allowed.Allowed, allowed.Rule, allowed.Policy, allowed.Line],
    [true, 'service_prefix "web"', 'web', 1],
  );
  const denied = await explain('write');
  assert.deepEqual([denied.Allowed, denied.Remedy], [false, 'service "web-1" { policy = "write" }']);
});

test('a valid login returns a token that can be logged out', async (t) => {
  const bench = await Bench.create(t);
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const Config = {
    JWTValidationPubKeys: [publicKey.export({ type: 'spki', format: 'pem' }).toString()],
    BoundAudiences: ['catalog'],
    BoundIssuer: 'https://id.example.org',
    ClaimMappings: { sub: 'name' },
  };
  const AuthMethod = make(CatalogAuthMethod, { Name: 'ci', Type: 'jwt', Config });
  await bench.refused(
    bench.set({ AuthMethod: { ...AuthMethod, Config: { ...Config, BoundAudiences: [] } } }),
    /BoundAudiences/,
  );
  await bench.set({ AuthMethod });
  const BindName = '${value.name}';
  await bench.set({
    BindingRule: make(CatalogBindingRule, { AuthMethod: 'ci', BindType: 'service', BindName }),
  });
  const jwt = async (audience: string): Promise<string> => {
    const nowS = bench.server.clock.nowMs() / 1000;
    const claims = new SignJWT({ sub: 'web', iat: nowS, exp: nowS + 60 });
    return await claims
      .setProtectedHeader({ alg: 'ES256' })
      .setIssuer('https://id.example.org')
      .setAudience(audience)
      .sign(privateKey);
  };
  const login = async (audience: string): Promise<ReplyOf<typeof CatalogACL_Login>> =>
    await bench.call(CatalogACL_Login, { AuthMethod: 'ci', BearerToken: await jwt(audience) }, '');
  await bench.refused(login('another'), /^Permission denied/, 403);
  const { Token } = await login('catalog');
  assert.deepEqual(Token?.ServiceIdentities, [{ ServiceName: 'web' }]);
  await bench.call(CatalogACL_Logout, {}, Token?.SecretID);
  await bench.refused(
    bench.call(CatalogACL_Read, { Kind: 'token', ID: 'self' }, Token?.SecretID),
    /ACL not found/,
  );
  await bench.refused(bench.call(CatalogACL_Logout, {}), /^Permission denied/);
});
