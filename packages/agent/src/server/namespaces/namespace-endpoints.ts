// SPDX-License-Identifier: MPL-2.0
// Namespace.*: reads and writes.

import {
  type Namespace,
  Namespace_DeleteNamespaces,
  Namespace_GetNamespace,
  Namespace_ListNamespaces,
  Namespace_UpsertNamespaces,
} from '@serai/api';
import { AppError } from '#base';
import { formatErrors, isClientTerminal, isParameterized, isPeriodic, validateNamespace } from '#model';
import {
  type Cascade,
  cancelOperation,
  deleteNamespaces,
  operationsOf,
  recordCascade,
  removeDependents,
  requireDeletableNamespace,
  type StateReader,
  stopJob,
  upsertNamespaces,
  wasDeleted,
} from '#state';
import { cascadeOf } from '../core/cascade.ts';
import { contentHash } from '../core/content-hash.ts';
import type { CoreContext } from '../core/context.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import { stampFor } from '../core/stamp.ts';
import { jobEvaluation } from '../evals/evaluations.ts';
import type { KeyringContext } from '../keyring/context.ts';
import { hasRelyingParties, isWithdrawnSinceDeletion, withdrawIdentities } from '../keyring/withdrawal.ts';
import { VaultKeyPublisher } from '../vault/key-publisher.ts';

/** Maximum number of namespaces, node pools or quotas in one request. */
export const maxObjectsPerRequest = 100;

/** Number of a namespace's dependents that one write removes. */
const dependentsPerWrite = 200;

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
        return {
          index: found?.ModifyIndex ?? snapshot.tableIndex('namespaces'),
          value: { Namespace: found },
        };
      }),
    ),
    endpoint(Namespace_UpsertNamespaces, (args) => upsert(context, args)),
    endpoint(Namespace_DeleteNamespaces, (args, { guard, signal }) =>
      remove(context, args, { cascade: cascadeOf(context, args, guard), signal }),
    ),
  ];
}

const refused = (text: string): AppError => new AppError('invalid', text, { status: 500 });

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

function admitted(namespace: Namespace): Namespace {
  const errors = validateNamespace(namespace);
  if (errors.length > 0) {
    throw refused(`invalid namespace ${JSON.stringify(namespace.Name)}: ${formatErrors(errors)}`);
  }
  return { ...namespace, Hash: contentHash(namespace) };
}

async function remove(
  context: KeyringContext,
  args: Args<typeof Namespace_DeleteNamespaces>,
  { cascade, signal }: { readonly cascade: Cascade | undefined; readonly signal: AbortSignal },
): Promise<Reply<typeof Namespace_DeleteNamespaces>> {
  const names = requireBatch(args.Namespaces ?? [], 'namespace', 'delete');
  const { region } = context.options;
  const before = context.store.snapshot();
  // A cascade also removes what an earlier deletion left.
  const existing = names.filter(
    (name) => !cascade || before.namespace(name) || !wasDeleted(before, 'namespace', name),
  );
  const check = (state: StateReader): void => {
    for (const name of existing) requireDeletableNamespace(state, name, cascade ? undefined : region);
  };
  for (const name of names) {
    if (cascade) await stopJobs(context, name, check);
    for (let isLeft = true; isLeft; )
      ({ result: isLeft } = await context.writes.write('empty namespace', (tx) => {
        check(tx);
        return removeDependents(tx, { kind: 'namespace', name }, { cascade, most: dependentsPerWrite });
      }));
  }
  const withdraws = cascade !== undefined && hasRelyingParties(context);
  if (withdraws) {
    // A task that still runs would get a new identity. Volumes don't delay this, although they keep the namespace.
    const state = context.store.snapshot();
    for (const name of existing) if (isRunning(state, name)) requireDeletableNamespace(state, name, region);
    if (!names.every((name) => isWithdrawnSinceDeletion(state, 'namespace', name)))
      await withdrawIdentities(context, { isKeyStolen: false });
    await new VaultKeyPublisher(context).enforce(signal);
  }
  const { index } = await context.writes.write('delete namespaces', (tx) => {
    deleteNamespaces(tx, existing, region);
    for (const name of withdraws ? existing : [])
      recordCascade(tx, { kind: 'namespace', name }, { Withdrawn: true });
  });
  return { Index: index };
}

const isRunning = (state: StateReader, namespace: string): boolean =>
  [...state.jobs({ namespace })].some(
    ({ ID, Status }) => Status !== 'dead' || !state.allocsByJob(namespace, ID).every(isClientTerminal),
  );

/** Stops the jobs and operations of a namespace. The deletion is rejected until they have stopped. */
async function stopJobs(
  context: CoreContext,
  namespace: string,
  check: (state: StateReader) => void,
): Promise<void> {
  const { jobTrackedVersions: trackedVersions } = context.options;
  // A release would start its job again.
  await context.writes.write('cancel operation', (tx) => {
    check(tx);
    for (const { ID } of operationsOf(tx, namespace))
      cancelOperation(tx, ID, 'its namespace is being deleted');
  });
  const running = [...context.store.snapshot().jobs({ namespace })].filter(
    ({ Stop, Status }) => !Stop && Status !== 'dead',
  );
  for (const { ID: jobId } of running) {
    const stamp = stampFor(context);
    await context.writes.write('deregister job', (tx) => {
      check(tx);
      const [job, at] = [tx.job(namespace, jobId), stamp()];
      if (!job || job.Stop) return;
      const evals =
        isPeriodic(job) || isParameterized(job)
          ? []
          : [jobEvaluation(job, { triggeredBy: 'job-deregister' }, at)];
      stopJob(tx, { namespace, jobId, evals, nowNs: at.nowNs, trackedVersions });
    });
  }
}

/** Returns the namespaces, node pools or quotas of a request. Throws if there are none or too many. */
export function requireBatch<T>(items: readonly T[], what: string, verb: string): readonly T[] {
  if (items.length === 0) throw refused(`must specify at least one ${what} to ${verb}`);
  if (items.length <= maxObjectsPerRequest) return items;
  throw new AppError(
    'limit',
    `too many ${what}s in one request: ${items.length} (the limit is ${maxObjectsPerRequest})`,
  );
}
