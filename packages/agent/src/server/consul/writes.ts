// SPDX-License-Identifier: MPL-2.0
// Catalog.Register, Catalog.Deregister, Txn.Apply.

import {
  Catalog_Deregister,
  Catalog_Register,
  type CatalogNode,
  Txn_Apply,
  type TxnOp,
  type TxnResult,
} from '@serai/api';
import { AppError, rejected500 } from '#base';
import {
  type Authorizer,
  allows,
  type ConsulPermission,
  denialMessage,
  hasPermission,
  requirePermission,
} from '#consul';
import { equalObjects, proxyDestination } from '#model';
import {
  catalogKey,
  catalogNodeKey,
  checkAgentOwnsName,
  mirroredEntryError,
  registerInCatalog,
  removeCheck,
  removeNode,
  removeService,
  runTransaction,
  type StateReader,
  TxnRolledBackError,
  withinJobLimits,
} from '#state';
import { serverEntries } from '../cluster/server-list.ts';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import type { CatalogContext } from './context.ts';
import { authorizerOf } from './permissions.ts';

/** Returns the RPC endpoints for registration, deregistration and transactions in the Consul-compatible catalog. */
export function catalogWriteEndpoints(context: CatalogContext): readonly Endpoint[] {
  return [
    endpoint(Catalog_Register, async (args) => {
      const { Node: node, Service: service } = checkRegistration(args);
      authorizeRegistration(context.store.snapshot(), args, authorizerOf(context, args));
      const registration = { node, service, checks: args.Checks ?? [], skipNodeUpdate: args.SkipNodeUpdate };
      const nowMs = context.clock.nowMs();
      const { index } = await context.writes.write('catalog registration', (tx) => {
        // A server shares its catalog node with a client of the same name.
        if (args.SkipNodeUpdate && !serverEntries(context).some(({ id }) => id === node.ID))
          checkAgentOwnsName(tx, node);
        registerInCatalog(tx, registration, { nowMs });
      });
      return { Index: index };
    }),
    endpoint(Catalog_Deregister, async (args) => {
      if (args.Node === '') throw rejected500('Must provide node');
      checkDeregistration(context.store.snapshot(), args, authorizerOf(context, args));
      const nowMs = context.clock.nowMs();
      const { Node: node, ServiceID: id, CheckID: check } = args;
      const { index } = await context.writes.write('catalog deregistration', (tx) => {
        if (id !== '' && tx.get('catalogServices', catalogKey(node, id))?.Own)
          throw mirroredEntryError(`service ${JSON.stringify(id)}`);
        if (id + check === '' && tx.get('catalogNodes', catalogKey(node, '').slice(0, -1))?.Own)
          throw mirroredEntryError(`node ${JSON.stringify(node)}`);
        if (id !== '') removeService(tx, { node, id }, nowMs);
        else if (check !== '') removeCheck(tx, { node, check }, nowMs);
        else removeNode(tx, node, nowMs);
      });
      return { Index: index };
    }),
    transactions(context),
  ];
}

function checkRegistration(args: Args<typeof Catalog_Register>): Args<typeof Catalog_Register> {
  const { Node: node, Service: service, SkipNodeUpdate: skip } = args;
  if (node.Node === '') throw rejected500('Must provide node');
  if (node.Address === '' && !skip) throw rejected500('Must provide address if SkipNodeUpdate is not set');
  if (node.ID !== '' && !uuid.test(node.ID)) throw rejected500(`Bad node ID: ${JSON.stringify(node.ID)}`);
  if (service && service.Service === '')
    throw rejected500('Must provide service name (Service.Service) when service id is provided');
  for (const { Status } of args.Checks ?? [])
    if (!['', 'passing', 'warning', 'critical', 'maintenance'].includes(Status))
      throw rejected500(`Status for checks must 'passing', 'warning', 'critical'`);
  return args;
}

const uuid = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

function checkDeregistration(
  state: StateReader,
  { Node: node, ServiceID: id, CheckID: check }: Args<typeof Catalog_Deregister>,
  authorizer: Authorizer,
): void {
  // `node:write` allows deregistering anything on the node.
  if (allows(authorizer.node(node), 'write')) return;
  const service =
    id !== ''
      ? state.get('catalogServices', catalogKey(node, id))?.Service.Service
      : state.get('catalogChecks', catalogKey(node, check))?.ServiceName;
  if (service) requirePermission(authorizer, 'service:write', service);
  else requirePermission(authorizer, 'node:write', node);
}

/** Maximum number of operations in one Consul-compatible transaction (`/v1/txn`). Requests with more get a 413. */
export const maxTxnOps = 128;

function transactions(context: CatalogContext): Endpoint {
  return endpoint(Txn_Apply, async (args) => {
    const ops = args.Ops ?? [];
    if (ops.length > maxTxnOps)
      throw new AppError('limit', `Transaction contains too many operations (${ops.length} > ${maxTxnOps})`, {
        status: 413,
      });
    const authorizer = authorizerOf(context, args);
    const state = context.store.snapshot();
    const refused = ops.flatMap((op, OpIndex) => {
      const lacking = neededFor(state, op).find(([right, name]) => !hasPermission(authorizer, right, name));
      return lacking ? [{ OpIndex, What: denialMessage(authorizer, ...lacking) }] : [];
    });
    if (refused.length > 0) return { Results: null, Errors: refused, Index: state.index };
    const nowMs = context.clock.nowMs();
    const { limitedPrefix } = context.catalogTokenResolver.permissions(args.AuthToken);
    try {
      const { index, result } = await context.writes.write('transaction', (tx) =>
        withinJobLimits(tx, limitedPrefix, () => runTransaction(tx, ops, nowMs)),
      );
      const Results = result.filter((each) => maySee(each, authorizer));
      return { Results, Errors: null, Index: index };
    } catch (error) {
      if (error instanceof TxnRolledBackError)
        return { Results: null, Errors: error.errors, Index: state.index };
      throw error;
    }
  });
}

const readVerbs: ReadonlySet<string> = new Set([
  'get',
  'get-or-empty',
  'get-tree',
  'check-index',
  'check-session',
  'check-not-exists',
]);

/** Returns the permissions that a transaction operation needs, each with its resource's name. */
function neededFor(
  state: StateReader,
  { KV, Node, Service, Check }: TxnOp,
): readonly (readonly [ConsulPermission, string])[] {
  if (KV?.Verb === 'delete-tree') return [['keyPrefix:write', KV.Key]];
  if (KV) return [[readVerbs.has(KV.Verb) ? 'key:read' : 'key:write', KV.Key]];
  const level = (verb: string): 'read' | 'write' => (verb === 'get' ? 'read' : 'write');
  if (Node) return [[`node:${level(Node.Verb)}`, Node.Node.Node]];
  if (Service) {
    const known = state.get('catalogServices', catalogKey(Service.Node, Service.Service.ID))?.Service.Service;
    const names = [known, Service.Service.Service, proxyDestination(Service.Service)].filter((name) => name);
    return names.map((name = '') => [`service:${level(Service.Verb)}`, name]);
  }
  if (!Check) return [];
  const { Node: node, CheckID, ServiceID } = Check.Check;
  const known = state.get('catalogChecks', catalogKey(node, CheckID))?.ServiceID ?? ServiceID;
  const service = state.get('catalogServices', catalogKey(node, known))?.Service.Service;
  return [service ? [`service:${level(Check.Verb)}`, service] : [`node:${level(Check.Verb)}`, node]];
}

function maySee({ KV, Node, Service }: TxnResult, authorizer: Authorizer): boolean {
  if (KV) return allows(authorizer.key(KV.Key), 'read');
  if (Node) return allows(authorizer.node(Node.Node), 'read');
  return !Service || allows(authorizer.service(Service.Service), 'read');
}

// Authorizes catalog registrations. `service:write` is enough for a service on an existing, unchanged node, so that
// agents can register services with their users' tokens.

/** Requires the node and service permissions that a catalog registration needs. @throws AppError `denied` */
function authorizeRegistration(
  state: StateReader,
  args: Args<typeof Catalog_Register>,
  authorizer: Authorizer,
): void {
  const { Node: node, Service: service, SkipNodeUpdate: skip } = args;
  const known = state.get('catalogNodes', catalogNodeKey(node.Node))?.Node;
  const isSame = known !== undefined && (skip || sameNode(known, node));
  if (!isSame) requirePermission(authorizer, 'node:write', node.Node);
  const nameOf = (id: string): string | undefined =>
    state.get('catalogServices', catalogKey(node.Node, id))?.Service.Service;
  // A proxy receives the connections to its destination, so it needs the permission for that service too.
  const names = service
    ? [service.Service, nameOf(service.ID || service.Service), proxyDestination(service)]
    : [];
  for (const { ServiceID: id } of args.Checks ?? []) {
    if (id !== '' && id === service?.ID) continue;
    const name = id === '' ? undefined : nameOf(id);
    if (name === undefined) requirePermission(authorizer, 'node:write', node.Node);
    else names.push(name);
  }
  for (const name of names) if (name !== undefined) requirePermission(authorizer, 'service:write', name);
}

function sameNode(known: CatalogNode, { ID, Address, TaggedAddresses, Meta }: CatalogNode): boolean {
  return (
    (ID === '' || ID === known.ID) &&
    Address === known.Address &&
    equalObjects(TaggedAddresses ?? {}, known.TaggedAddresses ?? {}) &&
    equalObjects(Meta ?? {}, known.Meta ?? {})
  );
}
