// SPDX-License-Identifier: MPL-2.0
// Handlers of Consul's /v1/acl routes, with Consul's statuses and messages.

import {
  CatalogACL_Apply,
  CatalogACL_Bootstrap,
  CatalogACL_Explain,
  CatalogACL_List,
  CatalogACL_Login,
  CatalogACL_Logout,
  CatalogACL_Read,
  CatalogAuthMethod,
  CatalogBindingRule,
  CatalogPolicy,
  CatalogRole,
  CatalogToken,
  make,
  opt,
  type RequestOf,
  type Schema,
  str,
  struct,
} from '@serai/api';
import { AppError } from '#base';
import { requirePermission } from '#consul';
import type { Call, Entry } from '../../request/call.ts';
import type { Outcome } from '../../response/outcome.ts';
import { hasCatalogAcls } from './agent-services.ts';
import { jsonBody, optionalBody } from './body.ts';
import { get, pathParam, post, put, remove, requiredParam } from './entry.ts';
import { agentOf, done, json, read, readResponse, tokenOf, writeArgs } from './rpc-call.ts';

type Object = 'Token' | 'Policy' | 'Role' | 'AuthMethod' | 'BindingRule';

interface Kind {
  readonly kind: string;
  readonly object: Object;
  readonly list: 'Tokens' | 'Policies' | 'Roles' | 'AuthMethods' | 'BindingRules';
  readonly schema: Schema;
  /** Used in error messages. */
  readonly what: string;
}

const kinds = {
  policy: { kind: 'policy', object: 'Policy', list: 'Policies', schema: CatalogPolicy, what: 'policy' },
  role: { kind: 'role', object: 'Role', list: 'Roles', schema: CatalogRole, what: 'role' },
  method: {
    kind: 'auth-method',
    object: 'AuthMethod',
    list: 'AuthMethods',
    schema: CatalogAuthMethod,
    what: 'auth method',
  },
  rule: {
    kind: 'binding-rule',
    object: 'BindingRule',
    list: 'BindingRules',
    schema: CatalogBindingRule,
    what: 'binding rule',
  },
} as const satisfies Record<string, Kind>;

const noObject = { Token: null, Policy: null, Role: null, AuthMethod: null, BindingRule: null };

async function apply(
  call: Call,
  op: string,
  given: Partial<RequestOf<typeof CatalogACL_Apply>>,
): Promise<NonNullable<(typeof CatalogACL_Apply)['reply']['_type']>> {
  const args = { ...writeArgs(call), ...noObject, ExpirationTTL: '', ...given, Op: op };
  return await call.services.rpc.call(CatalogACL_Apply, args, call);
}

const invalid = (text: string): AppError => new AppError('invalid', text);

/** For the routes that the agent serves itself. The servers check the others. */
async function requireAclsEnabled(call: Call): Promise<void> {
  if (!(await hasCatalogAcls(call))) throw new AppError('unauthenticated', 'ACL support disabled');
}

async function find(
  call: Call,
  kind: Kind,
  by: { readonly ID?: string; readonly Name?: string },
): Promise<Outcome> {
  const found = await read(call, CatalogACL_Read, { Kind: kind.kind, ID: '', Name: '', ...by });
  const object = found.reply[kind.object];
  if (object) return readResponse(object, found);
  // Consul responds with 403 for a missing policy or token, and with 404 for the other kinds.
  if (kind.object === 'Policy' || kind.object === 'Token') throw new AppError('denied', 'ACL not found');
  throw new AppError('not-found', `Requested ${kind.what} does not exist: ACL not found`);
}

async function list(call: Call, kind: string, of: Kind['list']): Promise<Outcome> {
  const found = await read(call, CatalogACL_List, {
    Kind: kind,
    PolicyID: call.search.get('policy') ?? '',
    RoleID: call.search.get('role') ?? '',
    AuthMethodName: call.search.get('authmethod') ?? '',
  });
  return readResponse(found.reply[of] ?? [], found);
}

/** Unlike a single policy, each one in the list has `Datacenters`. */
async function listPolicies(call: Call): Promise<Outcome> {
  const found = await read(call, CatalogACL_List, {
    Kind: 'policy',
    PolicyID: '',
    RoleID: '',
    AuthMethodName: '',
  });
  const stubs = (found.reply.Policies ?? []).map((policy) => ({
    ...policy,
    Datacenters: policy.Datacenters ?? null,
  }));
  return readResponse(stubs, found);
}

/** Creates or updates an object. Lint warnings go in a header, since the body is the object alone. */
async function set(call: Call, kind: Kind, body: object): Promise<Outcome> {
  const reply = await apply(call, 'set', { [kind.object]: body });
  const warnings = (reply.Warnings ?? []).map((each) => encodeURI(each)).join(', ');
  return {
    kind: 'json',
    value: reply[kind.object],
    ...(warnings === '' ? {} : { headers: { 'X-Consul-Warnings': warnings } }),
  };
}

/** Returns the create, read, update and delete routes of an object type that has IDs. */
function withIds(path: string, kind: Kind): Entry[] {
  const idOf = (call: Call): string => {
    const id = pathParam(call, 'id');
    if (id === '') throw invalid(`Missing ${kind.what} ID`);
    return id;
  };
  return [
    ...put(path, async (call) => {
      const body = (await jsonBody(call, kind.schema, `${capital(kind.what)} decoding failed`)) as {
        readonly ID: string;
      };
      if (body.ID !== '') throw invalid(`Cannot specify the ID when creating a new ${kind.what}`);
      return await set(call, kind, body);
    }),
    ...get(`${path}/:id`, (call) => find(call, kind, { ID: idOf(call) })),
    ...put(`${path}/:id`, async (call) => {
      const ID = idOf(call);
      const body = (await jsonBody(call, kind.schema, `${capital(kind.what)} decoding failed`)) as {
        readonly ID: string;
      };
      if (body.ID !== '' && body.ID !== ID)
        throw invalid(`${capital(kind.what)} ID in URL and payload do not match`);
      return await set(call, kind, { ...body, ID });
    }),
    ...remove(`${path}/:id`, async (call) => {
      await apply(call, 'delete', { [kind.object]: make(kind.schema, { ID: idOf(call) } as never) });
      return json(true);
    }),
  ];
}

const capital = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

const tokenBody = struct('Token', { ...CatalogToken.fields, ExpirationTTL: opt(str) });

async function setToken(call: Call, accessor: string): Promise<Outcome> {
  const { ExpirationTTL = '', ...body } = await jsonBody(call, tokenBody, 'Token decoding failed');
  if (accessor !== '' && body.AccessorID !== '' && body.AccessorID !== accessor)
    throw invalid('Token Accessor ID in URL and payload do not match');
  const Token = make(CatalogToken, { ...body, AccessorID: accessor || body.AccessorID });
  // The RPC creates or updates, but a create must never overwrite a token, nor an update bring one back.
  if (Token.AccessorID !== '') {
    const { reply } = await read(call, CatalogACL_Read, { Kind: 'token', ID: Token.AccessorID, Name: '' });
    if (accessor === '' && reply.Token)
      throw new AppError('invalid', 'Invalid Token: AccessorID is already in use', { status: 500 });
    if (accessor !== '' && !reply.Token)
      throw new AppError('not-found', `Cannot find token ${JSON.stringify(accessor)}`, { status: 500 });
  }
  return json((await apply(call, 'set', { Token, ExpirationTTL })).Token);
}

function accessorOf(call: Call): string {
  const id = pathParam(call, 'accessor');
  if (id === '') throw invalid('Missing token ID');
  return id;
}

const tokenEntries: readonly Entry[] = [
  ...put('/v1/acl/token', (call) => setToken(call, '')),
  ...get('/v1/acl/token/:accessor', async (call) => {
    const found = await read(call, CatalogACL_Read, { Kind: 'token', ID: accessorOf(call), Name: '' });
    if (!found.reply.Token) throw new AppError('denied', 'token does not exist: ACL not found');
    return readResponse(found.reply.Token, found);
  }),
  ...put('/v1/acl/token/:accessor', (call) => setToken(call, accessorOf(call))),
  ...remove('/v1/acl/token/:accessor', async (call) => {
    await apply(call, 'delete', { Token: make(CatalogToken, { AccessorID: accessorOf(call) }) });
    return json(true);
  }),
  ...put('/v1/acl/token/:accessor/clone', async (call) => {
    const body = await optionalBody(call, struct('Clone', { Description: str }));
    const Token = make(CatalogToken, { AccessorID: accessorOf(call), Description: body?.Description ?? '' });
    return json((await apply(call, 'clone', { Token })).Token);
  }),
  ...get('/v1/acl/tokens', (call) => list(call, 'token', 'Tokens')),
];

const methodName = (call: Call): string => {
  const name = pathParam(call);
  if (name === '') throw invalid('Missing auth method name');
  return name;
};

const methodEntries: readonly Entry[] = [
  ...put('/v1/acl/auth-method', async (call) =>
    set(call, kinds.method, await jsonBody(call, CatalogAuthMethod, 'AuthMethod decoding failed')),
  ),
  ...get('/v1/acl/auth-method/:name', (call) => find(call, kinds.method, { Name: methodName(call) })),
  ...put('/v1/acl/auth-method/:name', async (call) => {
    const Name = methodName(call);
    const body = await jsonBody(call, CatalogAuthMethod, 'AuthMethod decoding failed');
    if (body.Name !== '' && body.Name !== Name)
      throw invalid('AuthMethod Name in URL and payload do not match');
    return await set(call, kinds.method, { ...body, Name });
  }),
  ...remove('/v1/acl/auth-method/:name', async (call) => {
    await apply(call, 'delete', { AuthMethod: make(CatalogAuthMethod, { Name: methodName(call) }) });
    return json(true);
  }),
  ...get('/v1/acl/auth-methods', (call) => list(call, 'auth-method', 'AuthMethods')),
];

const loginBody = struct('Login', { AuthMethod: str, BearerToken: str });

/** The HTTP routes of Consul's ACL API, with their handlers. */
export const aclEntries: readonly Entry[] = [
  ...put('/v1/acl/bootstrap', async (call) => {
    const body = await optionalBody(call, struct('Bootstrap', { BootstrapSecret: str }));
    // The agent's default token never authorizes a bootstrap.
    const args = { ...writeArgs(call), AuthToken: call.token, BootstrapSecret: body?.BootstrapSecret ?? '' };
    const { Token } = await call.services.rpc.call(CatalogACL_Bootstrap, args, call);
    return json({ ID: Token?.SecretID ?? '', ...Token });
  }),
  ...tokenEntries,
  ...withIds('/v1/acl/policy', kinds.policy),
  ...get('/v1/acl/policy/name/:name', (call) =>
    find(call, kinds.policy, { Name: requiredParam(call, 'Missing policy Name') }),
  ),
  ...get('/v1/acl/policies', listPolicies),
  ...withIds('/v1/acl/role', kinds.role),
  ...get('/v1/acl/role/name/:name', (call) =>
    find(call, kinds.role, { Name: requiredParam(call, 'Missing role Name') }),
  ),
  ...get('/v1/acl/roles', (call) => list(call, 'role', 'Roles')),
  ...methodEntries,
  ...withIds('/v1/acl/binding-rule', kinds.rule),
  ...get('/v1/acl/binding-rules', (call) => list(call, 'binding-rule', 'BindingRules')),
  ...post('/v1/acl/login', async (call) => {
    const body = await optionalBody(call, loginBody);
    if (!body?.AuthMethod) throw invalid('Missing auth method name');
    const args = { ...writeArgs(call), AuthMethod: body.AuthMethod, BearerToken: body.BearerToken };
    return json((await call.services.rpc.call(CatalogACL_Login, args, call)).Token);
  }),
  ...post('/v1/acl/logout', async (call) => {
    await call.services.rpc.call(CatalogACL_Logout, writeArgs(call), call);
    return done;
  }),
  ...put('/v1/agent/token/:which', async (call) => {
    const agent = agentOf(call);
    requirePermission(await agent.authorizer(tokenOf(call)), 'agent:write', agent.local.options.node);
    await requireAclsEnabled(call);
    const { Token } = await jsonBody(call, struct('AgentToken', { Token: str }));
    await agent.setToken(pathParam(call, 'which'), Token);
    return done;
  }),
  ...get('/v1/acl/replication', async (call) => {
    await requireAclsEnabled(call);
    const never = '0001-01-01T00:00:00Z';
    return json({
      Enabled: false,
      Running: false,
      SourceDatacenter: '',
      ReplicationType: '',
      ReplicatedIndex: 0,
      ReplicatedRoleIndex: 0,
      ReplicatedTokenIndex: 0,
      LastSuccess: never,
      LastError: never,
    });
  }),
  // Not Consul's.
  ...get('/v1/acl/explain', async (call) => {
    const found = await read(call, CatalogACL_Explain, {
      Resource: call.search.get('resource') ?? '',
      Name: call.search.get('name') ?? '',
      Access: call.search.get('access') ?? 'read',
      AccessorID: call.search.get('accessor') ?? '',
    });
    const { Index: _i, LastContact: _l, KnownLeader: _k, NextToken: _n, ...explanation } = found.reply;
    return readResponse(explanation, found);
  }),
];
