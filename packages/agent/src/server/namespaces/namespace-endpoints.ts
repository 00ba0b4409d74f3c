// SPDX-License-Identifier: MPL-2.0
// Namespace.*: reads and writes.

import {
  type Namespace,
  Namespace_DeleteNamespaces,
  Namespace_GetNamespace,
  Namespace_ListNamespaces,
  Namespace_UpsertNamespaces,
} from '@serai/api';
import { AppError, rejected500 } from '#base';
import { formatErrors, validateNamespace } from '#model';
import { deleteNamespaces, requireDeletableNamespace, type StateReader, upsertNamespaces } from '#state';
import { cascadeOf } from '../core/cascade.ts';
import { contentHash } from '../core/content-hash.ts';
import type { CoreContext } from '../core/context.ts';
import { type Args, type Endpoint, endpoint, type Reply, type ServerCall } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import type { KeyringContext } from '../keyring/context.ts';
import { emptyNamespace, offBoardTeams } from './cascade.ts';

/** Maximum number of namespaces, node pools or quotas in one request. */
export const maxObjectsPerRequest = 100;

/** Returns the RPC endpoints that read and write namespaces. */
export function namespaceEndpoints(context: KeyringContext): readonly Endpoint[] {
  return [
    endpoint(Namespace_ListNamespaces, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('namespaces');
        const visible = [...snapshot.namespaces(args.Prefix)].filter(({ Name: namespace }) =>
          rpc.guard.allows({ on: 'any-of-namespace', namespace }),
        );
        const value = { Namespaces: visible };
        return { index: snapshot.tableIndex('namespaces'), value };
      }),
    ),
    endpoint(Namespace_GetNamespace, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        rpc.guard.demand({ on: 'any-of-namespace', namespace: args.Name });
        watch.row('namespaces', args.Name);
        const found = snapshot.namespace(args.Name) ?? null;
        const exemptions = new Map(Object.entries(snapshot.schedulerConfig().ExemptNamespaces ?? {}));
        const ExemptFrom = exemptions.get(args.Name);
        return {
          index: found?.ModifyIndex ?? snapshot.tableIndex('namespaces'),
          value: { Namespace: found && ExemptFrom ? { ...found, ExemptFrom } : found },
        };
      }),
    ),
    endpoint(Namespace_UpsertNamespaces, (args) => upsert(context, args)),
    endpoint(Namespace_DeleteNamespaces, (args, rpc) => remove(context, args, rpc)),
  ];
}

async function upsert(
  context: CoreContext,
  args: Args<typeof Namespace_UpsertNamespaces>,
): Promise<Reply<typeof Namespace_UpsertNamespaces>> {
  const namespaces = requireBatch(args.Namespaces ?? [], 'namespace', 'upsert').map(admitted);
  const { index } = await context.writes.write('upsert namespaces', (tx) => {
    requireDistinctNames(
      [...tx.namespaces('')].map(({ Name }) => Name),
      namespaces,
    );
    if (namespaces.some(({ Egress }) => Egress) && !tx.hasCurrentSchema())
      throw new AppError('conflict', 'older servers would drop the egress block: upgrade all servers first');
    upsertNamespaces(tx, namespaces);
  });
  return { Index: index };
}

/** DNS ignores case, so a new namespace must not differ from another one in case alone. */
function requireDistinctNames(existing: readonly string[], namespaces: readonly Namespace[]): void {
  const byLowerCase = new Map(existing.map((name) => [name.toLowerCase(), name]));
  for (const { Name } of namespaces.filter(({ Name }) => !existing.includes(Name))) {
    const other = byLowerCase.get(Name.toLowerCase()) ?? Name;
    if (other !== Name)
      throw new AppError(
        'invalid',
        `namespace "${Name}" differs from "${other}" only in case, which DNS names can't tell apart: choose another name`,
      );
    byLowerCase.set(Name.toLowerCase(), Name);
  }
}

function admitted({ ExemptFrom: _, ...namespace }: Namespace): Namespace {
  const errors = validateNamespace(namespace);
  if (errors.length > 0) {
    throw rejected500(`invalid namespace ${JSON.stringify(namespace.Name)}: ${formatErrors(errors)}`);
  }
  return { ...namespace, Hash: contentHash(namespace) };
}

async function remove(
  context: KeyringContext,
  args: Args<typeof Namespace_DeleteNamespaces>,
  { guard, signal }: ServerCall,
): Promise<Reply<typeof Namespace_DeleteNamespaces>> {
  const names = requireBatch(args.Namespaces ?? [], 'namespace', 'delete');
  const cascade = cascadeOf(context, args, guard);
  if (cascade) {
    await offBoardTeams(context, names, { cascade, by: guard.caller, signal });
    return { Index: context.store.index };
  }
  const { region } = context.options;
  const check = (state: StateReader): void => {
    for (const name of names) requireDeletableNamespace(state, name, region);
  };
  // Since the namespace is checked to be unused, this cascade removes only what refers to it.
  const ofReferences = cascadeOf(context, { Cascade: args.References === true }, guard);
  for (const name of names) await emptyNamespace(context, name, { check, cascade: ofReferences });
  const { index } = await context.writes.write('delete namespaces', (tx) =>
    deleteNamespaces(tx, names, region),
  );
  return { Index: index };
}

/** Returns the namespaces, node pools or quotas of a request. Throws if there are none or too many. */
export function requireBatch<T>(items: readonly T[], what: string, verb: string): readonly T[] {
  if (items.length === 0) throw rejected500(`must specify at least one ${what} to ${verb}`);
  if (items.length <= maxObjectsPerRequest) return items;
  throw new AppError(
    'limit',
    `too many ${what}s in one request: ${items.length} (the limit is ${maxObjectsPerRequest})`,
  );
}
