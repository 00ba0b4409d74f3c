// SPDX-License-Identifier: MPL-2.0
// Handlers of Consul's /v1/query routes (prepared queries).

import {
  any,
  bool,
  int,
  list,
  make,
  map,
  PreparedQuery,
  PreparedQuery_Apply,
  PreparedQuery_Execute,
  PreparedQuery_List,
  str,
  struct,
  uint,
} from '@serai/api';
import { AppError } from '#base';
import type { Call, Entry } from '../../request/call.ts';
import type { Outcome } from '../../response/outcome.ts';
import { jsonBody } from './body.ts';
import { get, pathParam, post, put, remove, requiredParam } from './entry.ts';
import { boolParam } from './parameters.ts';
import { agentOf, done, json, read, readResponse, writeArgs } from './rpc-call.ts';

const queryBody = struct('PreparedQuery', {
  ID: str,
  Name: str,
  Session: str,
  Token: str,
  Template: struct('Template', { Type: str, Regexp: str, RemoveEmptyTags: bool }),
  Service: struct('Service', {
    Service: str,
    Failover: struct('Failover', { NearestN: int, Datacenters: list(str), Targets: any }),
    OnlyPassing: bool,
    IgnoreCheckIDs: list(str),
    Near: str,
    Tags: list(str),
    NodeMeta: map(str),
    ServiceMeta: map(str),
    Connect: bool,
    SamenessGroup: str,
    Namespace: str,
    Partition: str,
    Peer: str,
  }),
  DNS: struct('DNS', { TTL: str }),
  CreateIndex: uint,
  ModifyIndex: uint,
});

async function queryIn(call: Call): Promise<PreparedQuery> {
  const body = await jsonBody(call, queryBody);
  const { Service: service, ID, Name, Session, Token, Template, DNS } = body;
  if (service.Failover.Targets)
    throw new AppError(
      'invalid',
      'Failover.Targets: cluster peering is not supported; use Failover.Datacenters',
    );
  const { SamenessGroup: _s, Namespace: _n, Partition: _p, Peer: _r, ...rest } = service;
  const { NearestN, Datacenters } = service.Failover;
  return make(PreparedQuery, {
    ID,
    Name,
    Session,
    Token,
    Template,
    DNS,
    Service: { ...rest, Failover: { NearestN, Datacenters } },
  });
}

async function apply(call: Call, Op: string, Query: PreparedQuery): Promise<string> {
  const { ID } = await call.services.rpc.call(PreparedQuery_Apply, { ...writeArgs(call), Op, Query }, call);
  return ID;
}

async function update(call: Call): Promise<Outcome> {
  const ID = requiredParam(call, 'Missing query ID', 'id');
  await apply(call, 'update', { ...(await queryIn(call)), ID });
  return done;
}

async function listed(call: Call): Promise<Outcome> {
  const QueryID = pathParam(call, 'id');
  const found = await read(call, PreparedQuery_List, { QueryID });
  const queries = found.reply.Queries ?? [];
  if (QueryID !== '' && queries.length === 0) throw new AppError('not-found', 'Query not found');
  return readResponse(queries, found);
}

const executed =
  (Explain: boolean) =>
  async (call: Call): Promise<Outcome> => {
    const limit = call.search.get('limit') ?? '';
    if (limit !== '' && !/^\d{1,9}$/.test(limit)) throw new AppError('invalid', 'Invalid limit');
    const own = {
      QueryIDOrName: pathParam(call, 'id'),
      Explain,
      Limit: Number(limit),
      Connect: boolParam(call, 'connect'),
      Near: call.search.get('near') ?? '',
      Agent: agentOf(call).local.options.node,
      Address: (call.head.headers['x-forwarded-for'] as string | undefined) ?? call.head.remoteAddress,
    };
    const found = await read(call, PreparedQuery_Execute, own, { cacheable: !Explain });
    const { Query, Result } = found.reply;
    const meta = {
      Index: 0,
      LastContact: 0,
      KnownLeader: true,
      ConsistencyLevel: found.headers['X-Consul-Effective-Consistency'],
    };
    return readResponse(Explain ? { Query, ...meta } : { ...Result, ...meta }, found);
  };

/** The routes of Consul's prepared query API. */
export const queryEntries: readonly Entry[] = [
  ...post('/v1/query', async (call) => json({ ID: await apply(call, 'create', await queryIn(call)) })),
  ...get('/v1/query', listed),
  ...get('/v1/query/:id', listed),
  ...put('/v1/query/:id', update),
  ...remove('/v1/query/:id', async (call) => {
    await apply(call, 'delete', make(PreparedQuery, { ID: requiredParam(call, 'Missing query ID', 'id') }));
    return done;
  }),
  ...get('/v1/query/:id/execute', executed(false)),
  ...get('/v1/query/:id/explain', executed(true)),
];
