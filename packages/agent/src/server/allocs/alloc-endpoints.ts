// SPDX-License-Identifier: MPL-2.0
// Alloc.*: reads of allocations, and stopping one.

import {
  Alloc_GetAlloc,
  Alloc_GetAllocs,
  Alloc_List,
  Alloc_Stop,
  Alloc_UpdateDesiredTransition,
  Allocation,
  type AllocListStub,
} from '@serai/api';
import { AppError } from '#base';
import { createIndexToken, idToken, migrateTransition, paginate, sortedPage } from '#model';
import { stopReason } from '#scheduler';
import { type AllocOutline, type StateSnapshot, stopAllocs, updateAllocDesiredTransition } from '#state';
import { type Args, type Endpoint, endpoint, type ServerCall } from '../core/endpoint.ts';
import { checkIdPrefix, listKey, query, ReplyCache, totalOf } from '../core/query.ts';
import { stampFor } from '../core/stamp.ts';
import { newEvaluation } from '../evals/evaluations.ts';
import { allocListStub } from '../lists/alloc-stub.ts';
import { allocOrders, idOf } from '../lists/orders.ts';
import { allocForNode, withoutIdentities } from './alloc-for-node.ts';
import type { AllocContext } from './context.ts';

/** Returns one page of allocation summaries. */
function listAllocs(
  snapshot: StateSnapshot,
  args: Args<typeof Alloc_List>,
  include: (alloc: AllocOutline) => boolean,
): { Allocations: readonly AllocListStub[]; NextToken: string; Total?: number } {
  const allocs =
    args.Prefix === ''
      ? snapshot.allocOutlines.alongIndex('created', { from: undefined, reverse: false })
      : snapshot.allocOutlinesByPrefix(checkIdPrefix(args.Prefix));
  const whole = ({ ID }: AllocOutline): Allocation => snapshot.alloc(ID) as Allocation;
  const options = {
    perPage: args.PerPage,
    nextToken: args.NextToken,
    filter: args.Filter,
    schema: Allocation,
    reverse: args.Reverse,
    include,
    filterInput: whole,
  };
  const tokenizer = args.Prefix === '' ? createIndexToken : idToken;
  const page =
    args.Sort === ''
      ? paginate<AllocOutline>(allocs, { ...options, tokenizer })
      : sortedPage<AllocOutline>(allocs, { ...options, sort: args.Sort, orders: allocOrders, keyOf: idOf });
  const fields = {
    resources: args.Fields?.Resources ?? false,
    taskStates: args.Fields?.TaskStates ?? true,
  };
  return {
    Allocations: page.items.map((alloc) => allocListStub(whole(alloc), fields)),
    NextToken: page.nextToken,
    ...totalOf(page),
  };
}

/** Returns the Alloc.* RPC endpoints. */
export function allocEndpoints(context: AllocContext): readonly Endpoint[] {
  const lists = new ReplyCache(['allocs']);
  return [
    endpoint(Alloc_List, (args, rpc) =>
      query(context, { args, rpc, leastIndex: 0 }, (snapshot, watch) => {
        watch.table('allocs');
        const include = rpc.guard.listFilter();
        const asked = { key: listKey(rpc.guard.cacheKey, args), perPage: args.PerPage };
        const value = lists.getList(snapshot, asked, () => listAllocs(snapshot, args, include));
        return { index: snapshot.lastChange('allocs'), value };
      }),
    ),
    endpoint(Alloc_GetAlloc, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.row('allocs', args.AllocID);
        const found = rpc.guard.ifVisible(snapshot.alloc(args.AllocID)) ?? null;
        const value = { Alloc: found && withoutIdentities(found) };
        return { index: found?.ModifyIndex ?? snapshot.tableIndex('allocs'), value };
      }),
    ),
    endpoint(Alloc_GetAllocs, (args, rpc) => getAllocs(context, args, rpc)),
    endpoint(Alloc_Stop, (args, rpc) => stopAlloc(context, args, rpc)),
    endpoint(Alloc_UpdateDesiredTransition, async (args) => {
      const nowNs = context.clock.nowNs();
      const written = await context.writes.write('update desired transitions', (tx) =>
        updateAllocDesiredTransition(tx, {
          transitions: new Map(Object.entries(args.Allocs ?? {})),
          evals: args.Evals ?? [],
          nowNs,
        }),
      );
      return { Index: written.index };
    }),
  ];
}

/**
 * Blocks until one of the allocations is newer than MinQueryIndex. If one is missing (garbage collected or not yet
 * replicated), it returns none, and the client fetches its list again.
 */
async function getAllocs(
  context: AllocContext,
  args: Args<typeof Alloc_GetAllocs>,
  rpc: Parameters<Endpoint['handler']>[1],
): Promise<{ Allocs: Allocation[] | null } & Awaited<ReturnType<typeof query>>> {
  const ids = args.AllocIDs ?? [];
  return query(context, { args, rpc }, (snapshot, watch) => {
    const node = args.AuthToken === '' ? undefined : snapshot.nodeBySecret(args.AuthToken);
    const found: Allocation[] = [];
    let newest = 0;
    for (const id of ids) {
      const alloc = snapshot.alloc(id);
      if (!alloc) break;
      found.push(alloc);
      newest = Math.max(newest, alloc.ModifyIndex);
    }
    const isWhole = found.length === ids.length;
    const ready = isWhole && (newest > args.MinQueryIndex || args.MinQueryIndex === 0);
    if (!ready) for (const id of ids) watch.row('allocs', id);
    return {
      index: isWhole ? newest : snapshot.tableIndex('allocs'),
      get value() {
        return { Allocs: ready ? found.map((alloc) => allocForNode(context, alloc, node)) : null };
      },
    };
  });
}

async function stopAlloc(
  context: AllocContext,
  args: Args<typeof Alloc_Stop>,
  { guard }: ServerCall,
): Promise<{ EvalID: string; Index: number }> {
  const transition = {
    ...migrateTransition,
    Reschedule: args.Reschedule ? true : null,
    NoShutdownDelay: args.NoShutdownDelay ? true : null,
  };
  const stamp = stampFor(context);
  const { index, result } = await context.writes.write('stop allocation', (tx) => {
    const at = stamp();
    const alloc = guard.ifVisible(tx.alloc(args.AllocID));
    if (!alloc) throw new AppError('not-found', `Unknown allocation ${JSON.stringify(args.AllocID)}`);
    // As in Nomad, `Reschedule` leaves a batch allocation's replacement to its policy.
    const ForceReschedule = alloc.Job?.Type === 'batch' && !args.Reschedule ? true : null;
    const UseCurrentVersion = alloc.Job?.Version !== tx.job(alloc.Namespace, alloc.JobID)?.Version;
    const evaluation = newEvaluation(
      {
        Namespace: alloc.Namespace,
        Priority: alloc.Job?.Priority ?? context.options.jobDefaultPriority,
        Type: alloc.Job?.Type ?? 'service',
        TriggeredBy: 'alloc-stop',
        JobID: alloc.JobID,
      },
      at,
    );
    updateAllocDesiredTransition(tx, {
      transitions: new Map([[alloc.ID, { ...transition, ForceReschedule, UseCurrentVersion }]]),
      evals: [evaluation],
      nowNs: at.nowNs,
    });
    // The scheduler migrates nothing from a disconnected node.
    if (alloc.ClientStatus === 'unknown')
      stopAllocs(tx, { ids: [alloc.ID], description: stopReason.migrating, nowNs: at.nowNs });
    return evaluation.ID;
  });
  return { EvalID: result, Index: index };
}
