// SPDX-License-Identifier: MPL-2.0
// PreparedQuery.*

import {
  type CatalogInstance,
  forPreviousRelease,
  type PreparedQuery,
  PreparedQuery_Apply,
  PreparedQuery_Execute,
  PreparedQuery_List,
  type PreparedQueryResult,
  parseDuration,
  type QueryMeta,
} from '@serai/api';
import { AppError, rejected500, shuffled } from '#base';
import { allows, byDistance, checkTemplate, renderQuery, requirePermission } from '#consul';
import { deleteQuery, findQuery, putQuery, type StateSnapshot } from '#state';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { query, queryMetaAt } from '../core/query.ts';
import type { CatalogAccess } from './catalog-access.ts';
import type { CatalogContext } from './context.ts';
import { instancesInMesh, instancesOf } from './instances.ts';
import { authorizerOf, catalogAccessOf, visible } from './permissions.ts';
import { parseServiceName } from './service-owners.ts';

/** Returns the RPC endpoints that manage and execute Consul prepared queries. */
export function preparedQueryEndpoints(context: CatalogContext): readonly Endpoint[] {
  return [applies(context), lists(context), executes(context)];
}

function applies(context: CatalogContext): Endpoint {
  return endpoint(PreparedQuery_Apply, async (args) => {
    const { Op: op, Query: given } = args;
    const authorizer = authorizerOf(context, args);
    const known = context.store.snapshot().get('preparedQueries', given.ID);
    if (op === 'create' && given.ID !== '')
      throw rejected500('ID must be empty when creating a new prepared query');
    if (op !== 'create' && !known)
      throw rejected500(`Cannot modify non-existent prepared query: '${given.ID}'`);
    // An unnamed query needs no permission: its ID is the secret.
    for (const name of [known?.Name ?? '', op === 'delete' ? '' : given.Name])
      if (name !== '') requirePermission(authorizer, 'query:write', name);
    if (op === 'delete') {
      const { index } = await context.writes.write('prepared query', (tx) => deleteQuery(tx, given.ID));
      return { ID: given.ID, Index: index };
    }
    checkQuery(given);
    const row = { ...given, ID: op === 'create' ? context.random.uuid() : given.ID };
    const { index } = await context.writes.write('prepared query', (tx) => putQuery(tx, row));
    return { ID: row.ID, Index: index };
  });
}

function checkQuery(given: PreparedQuery): void {
  const bad = (text: string): AppError => rejected500(`Invalid prepared query: ${text}`);
  // Anyone may create an unnamed query, so it has to end with a session.
  if (given.Name === '' && given.Template.Type === '' && given.Session === '')
    throw bad('Must be bound to a session');
  if (given.Service.Service === '') throw bad('Must provide a Service name to query');
  if (given.Service.Failover.NearestN < 0)
    throw bad(`Bad NearestN '${given.Service.Failover.NearestN}', must be >= 0`);
  const ttl = given.DNS.TTL === '' ? 0 : parseDuration(given.DNS.TTL);
  if (ttl === undefined) throw bad(`Bad DNS TTL '${given.DNS.TTL}': time: invalid duration ${given.DNS.TTL}`);
  if (ttl < 0) throw bad(`DNS TTL '${given.DNS.TTL}', must be >=0`);
  checkTemplate(given);
}

function lists(context: CatalogContext): Endpoint {
  return endpoint(PreparedQuery_List, (args, rpc) => {
    const authorizer = authorizerOf(context, args);
    return query(context, { args, rpc }, (snapshot, watch) => {
      watch.table('preparedQueries');
      const one = args.QueryID === '' ? undefined : snapshot.get('preparedQueries', args.QueryID);
      const found = args.QueryID === '' ? [...snapshot.list('preparedQueries')] : one ? [one] : [];
      if (one?.Name) requirePermission(authorizer, 'query:read', one.Name);
      const isManager = allows(authorizer.acl(), 'write');
      const seen = visible(found, ({ Name }) =>
        Name === '' ? isManager || args.QueryID !== '' : allows(authorizer.query(Name), 'read'),
      );
      const Queries = isManager ? seen : seen.map(withoutToken);
      return { index: snapshot.tableIndex('preparedQueries'), value: { Queries } };
    });
  });
}

const withoutToken = (row: PreparedQuery): PreparedQuery =>
  row.Token === '' ? row : { ...row, Token: '<hidden>' };

function executes(context: CatalogContext): Endpoint {
  return endpoint(PreparedQuery_Execute, async (args, rpc) => {
    const snapshot = context.store.snapshot();
    const stored = findQuery(snapshot, args.QueryIDOrName);
    const meta: QueryMeta = { ...queryMetaAt(1), KnownLeader: true };
    if (!stored) throw new AppError('not-found', 'Query not found');
    if (stored.Template.Type !== '' && stored.ID === args.QueryIDOrName)
      throw rejected500('prepared query templates can only be resolved up by name, not by ID');
    const rendered = renderQuery(stored, args.QueryIDOrName);
    if (args.Explain) {
      const authorizer = authorizerOf(context, args);
      if (stored.Name !== '') requirePermission(authorizer, 'query:read', stored.Name);
      return {
        Query: allows(authorizer.acl(), 'write') ? rendered : withoutToken(rendered),
        Result: null,
        ...meta,
      };
    }
    // A query with its own token runs with that token's permissions instead of the caller's.
    const Task = args.Task && { ...args.Task, Identity: '' };
    const own = rendered.Token === '' ? args : { ...args, AuthToken: rendered.Token, Task };
    const access = catalogAccessOf(context, snapshot, { args: own, rpc });
    const Result = execute(context, { snapshot, query: rendered, args, access });
    const found = Result.Nodes?.length
      ? Result
      : await failOver(context, { query: rendered, args, empty: Result }, rpc.signal);
    return { Query: null, Result: found, ...meta, ...(Task && forPreviousRelease.catalogReply) };
  });
}

interface Execution {
  readonly snapshot: StateSnapshot;
  readonly query: PreparedQuery;
  readonly args: Args<typeof PreparedQuery_Execute>;
  readonly access: CatalogAccess;
}

function execute(
  context: CatalogContext,
  { snapshot, query: of, args, access }: Execution,
): PreparedQueryResult {
  const { Service: service, Near: near, Connect: connect } = of.Service;
  const { name, namespace } = parseServiceName(snapshot, service);
  const all = { tags: [], passing: false };
  const found =
    connect || args.Connect ? instancesInMesh(snapshot, name, all) : instancesOf(snapshot, name, all);
  const fitting = access
    .within(namespace)
    .instances(name, found)
    .filter((each) => fits(each, of));
  const mixed = shuffled(fitting, context.random);
  const from = fromWhere(snapshot, args.Near === '' ? near : args.Near, args);
  const coordinates = from === '' ? [] : [...snapshot.list('nodeCoordinates')];
  const sorted = byDistance(mixed, from, { coordinates, nodeOf: ({ Node }) => Node.Node });
  // The source node comes first, even without coordinates.
  const own = sorted.filter(({ Node }) => Node.Node.toLowerCase() === from.toLowerCase());
  const nodes = from === '' ? sorted : [...own, ...sorted.filter((each) => !own.includes(each))];
  return {
    Service: service,
    Nodes: args.Limit > 0 ? nodes.slice(0, args.Limit) : nodes,
    DNS: of.DNS,
    Datacenter: context.options.datacenter,
    Failovers: 0,
  };
}

function fits({ Node, Service, Checks }: CatalogInstance, { Service: of }: PreparedQuery): boolean {
  const ignored = new Set(of.IgnoreCheckIDs ?? []);
  const isBad = of.OnlyPassing
    ? (status: string) => status !== 'passing'
    : (status: string) => status === 'critical';
  if ((Checks ?? []).some(({ Status, CheckID }) => isBad(Status) && !ignored.has(CheckID))) return false;
  const own = new Set((Service.Tags ?? []).map((tag) => tag.toLowerCase()));
  const hasTags = (of.Tags ?? []).every((tag) =>
    tag.startsWith('!') ? !own.has(tag.slice(1).toLowerCase()) : own.has(tag.toLowerCase()),
  );
  return hasTags && has(Node.Meta, of.NodeMeta) && has(Service.Meta, of.ServiceMeta);
}

type Meta = Readonly<Record<string, string>> | null;

function has(own: Meta, wanted: Meta): boolean {
  return Object.entries(wanted ?? {}).every(([key, value]) => own?.[key] === value);
}

function fromWhere(snapshot: StateSnapshot, near: string, args: Execution['args']): string {
  if (near === '_agent') return args.Agent;
  if (near !== '_ip') return near;
  for (const { Node } of snapshot.list('catalogNodes')) if (Node.Address === args.Address) return Node.Node;
  return '';
}

/** Fails over to other datacenters in order until one has an instance. */
async function failOver(
  context: CatalogContext,
  of: {
    readonly query: PreparedQuery;
    readonly args: Execution['args'];
    readonly empty: PreparedQueryResult;
  },
  signal: AbortSignal,
): Promise<PreparedQueryResult> {
  const { servers, options, log } = context;
  let failovers = 0;
  for (const region of of.query.Service.Failover.Datacenters ?? []) {
    if (of.args.Forwarded || region === options.region || !servers.regions.includes(region)) continue;
    failovers += 1;
    try {
      // A workload identity is valid in its own region only.
      const task = of.args.Task && { Task: { ...of.args.Task, Identity: '' } };
      const args = { ...of.args, ...task, Region: region, Forwarded: true };
      const { Result } = await servers.callRegion(region, PreparedQuery_Execute, args, signal);
      if (Result?.Nodes?.length) return { ...Result, Failovers: failovers };
    } catch (error) {
      log.debug('prepared query failover failed', { region, error: AppError.from(error).message });
    }
  }
  return { ...of.empty, Failovers: failovers };
}
