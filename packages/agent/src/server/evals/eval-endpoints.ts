// SPDX-License-Identifier: MPL-2.0
// Eval.*: requests to reconcile a job.

import {
  Eval_Allocations,
  Eval_Count,
  Eval_Delete,
  Eval_GetEval,
  Eval_List,
  Evaluation,
  type EvaluationStub,
} from '@serai/api';
import { AppError } from '#base';
import { compileFilter, createIndexToken, idToken, isClientTerminal, paginate, sortedPage } from '#model';
import { deleteEvals, type StateSnapshot } from '#state';
import type { CoreContext } from '../core/context.ts';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { checkIdPrefix, listKey, query, ReplyCache, totalOf } from '../core/query.ts';
import { allocListStub } from '../lists/alloc-stub.ts';
import { evalOrders, idOf } from '../lists/orders.ts';

/** Maximum number of evaluation IDs in one delete request. */
const maxDeletedEvals = 7281;

/** Evaluations deleted by one write. */
const deletesPerWrite = 1_000;

/** Returns the RPC endpoints that read, count and delete evaluations. */
export function evalEndpoints(context: CoreContext): readonly Endpoint[] {
  const lists = new ReplyCache(['evals']);
  return [
    endpoint(Eval_GetEval, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.row('evals', args.EvalID);
        const found = rpc.guard.ifVisible(snapshot.evaluation(args.EvalID));
        const shown =
          found && args.IncludeRelated ? { ...found, RelatedEvals: relatedEvals(snapshot, found) } : found;
        return { index: found?.ModifyIndex ?? snapshot.tableIndex('evals'), value: { Eval: shown ?? null } };
      }),
    ),
    endpoint(Eval_List, (args, rpc) => {
      if (args.Filter !== '' && (args.FilterJobID !== '' || args.FilterEvalStatus !== '')) {
        throw new AppError('invalid', 'Filter expression cannot be used with other filter parameters');
      }
      return query(context, { args, rpc, leastIndex: 0 }, (snapshot, watch) => {
        watch.table('evals');
        const include = rpc.guard.listFilter();
        const asked = { key: listKey(rpc.guard.cacheKey, args), perPage: args.PerPage };
        const value = lists.getList(snapshot, asked, () => listEvals(snapshot, args, include));
        return { index: snapshot.lastChange('evals'), value };
      });
    }),
    endpoint(Eval_Count, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('evals');
        const matches = args.Filter === '' ? undefined : compileFilter(args.Filter, Evaluation);
        const include = rpc.guard.listFilter();
        let count = 0;
        for (const evaluation of snapshot.evalsByPrefix(checkIdPrefix(args.Prefix))) {
          if (include(evaluation) && (!matches || matches(evaluation))) count += 1;
        }
        return { index: snapshot.tableIndex('evals'), value: { Count: count } };
      }),
    ),
    endpoint(Eval_Allocations, (args, rpc) =>
      query(context, { args, rpc, leastIndex: 0 }, (snapshot, watch) => {
        watch.index('allocs', 'eval', args.EvalID);
        const found = snapshot.allocsByEval(args.EvalID);
        const owned = rpc.guard.ifVisible(snapshot.evaluation(args.EvalID) ?? found[0]);
        const allocs = owned ? found.map((alloc) => allocListStub(alloc)) : [];
        return { index: snapshot.lastChange('allocs'), value: { Allocations: allocs } };
      }),
    ),
    endpoint(Eval_Delete, (args) => deleteEvaluations(context, args)),
  ];
}

function listEvals(
  snapshot: StateSnapshot,
  args: Args<typeof Eval_List>,
  include: (evaluation: Evaluation) => boolean,
): { Evaluations: Evaluation[]; NextToken: string; Total?: number } {
  const evals =
    args.Prefix === '' ? snapshot.evalsByCreation() : snapshot.evalsByPrefix(checkIdPrefix(args.Prefix));
  const options = {
    perPage: args.PerPage,
    nextToken: args.NextToken,
    filter: args.Filter,
    schema: Evaluation,
    reverse: args.Reverse,
    include: (evaluation: Evaluation) =>
      include(evaluation) &&
      (args.FilterJobID === '' || evaluation.JobID === args.FilterJobID) &&
      (args.FilterEvalStatus === '' || evaluation.Status === args.FilterEvalStatus),
  };
  const tokenizer = args.Prefix === '' ? createIndexToken : idToken;
  const page =
    args.Sort === ''
      ? paginate<Evaluation>(evals, { ...options, tokenizer })
      : sortedPage<Evaluation>(evals, { ...options, sort: args.Sort, orders: evalOrders, keyOf: idOf });
  return { Evaluations: page.items, NextToken: page.nextToken, ...totalOf(page) };
}

/** Follows next, previous and blocked links both ways; bounded by the evaluations of the job. */
function relatedEvals(snapshot: StateSnapshot, start: Evaluation): EvaluationStub[] {
  const seen = new Set([start.ID]);
  const found: EvaluationStub[] = [];
  const queue: Evaluation[] = [start];
  for (let evaluation = queue.pop(); evaluation; evaluation = queue.pop()) {
    for (const id of [evaluation.NextEval, evaluation.PreviousEval, evaluation.BlockedEval]) {
      const related = id === '' || seen.has(id) ? undefined : snapshot.evaluation(id);
      if (!related) continue;
      seen.add(id);
      queue.push(related);
      found.push(evaluationStub(related));
    }
  }
  return found;
}

function evaluationStub(evaluation: Evaluation): EvaluationStub {
  return {
    ID: evaluation.ID,
    Namespace: evaluation.Namespace,
    Priority: evaluation.Priority,
    Type: evaluation.Type,
    TriggeredBy: evaluation.TriggeredBy,
    JobID: evaluation.JobID,
    NodeID: evaluation.NodeID,
    DeploymentID: evaluation.DeploymentID,
    Status: evaluation.Status,
    StatusDescription: evaluation.StatusDescription,
    WaitUntil: evaluation.WaitUntil,
    NextEval: evaluation.NextEval,
    PreviousEval: evaluation.PreviousEval,
    BlockedEval: evaluation.BlockedEval,
    CreateIndex: evaluation.CreateIndex,
    ModifyIndex: evaluation.ModifyIndex,
    CreateTime: evaluation.CreateTime,
    ModifyTime: evaluation.ModifyTime,
  };
}

async function deleteEvaluations(
  context: CoreContext,
  args: Args<typeof Eval_Delete>,
): Promise<{ Count: number; Index: number }> {
  const snapshot = context.store.snapshot();
  if (!snapshot.schedulerConfig().PauseEvalBroker) {
    throw new AppError('internal', 'eval broker is enabled; eval broker must be paused to delete evals');
  }
  const ids = args.EvalIDs ?? [];
  if (ids.length > 0 === (args.Filter !== '')) {
    throw new AppError('invalid', 'evals must be deleted by either ID or filter, not both and not neither');
  }
  if (ids.length > maxDeletedEvals) {
    throw new AppError(
      'invalid',
      `request includes ${ids.length} evaluations IDs, must be ${maxDeletedEvals} or fewer`,
    );
  }
  const wanted = ids.length > 0 ? known(snapshot, ids) : byFilter(snapshot, args.Filter);
  let index = context.store.index;
  for (let at = 0; at < wanted.length; at += deletesPerWrite) {
    const part = wanted.slice(at, at + deletesPerWrite);
    ({ index } = await context.writes.write('delete evaluations', (tx) => deleteEvals(tx, part)));
  }
  return { Count: wanted.length, Index: index };
}

function known(snapshot: StateSnapshot, ids: readonly string[]): string[] {
  const missing = ids.find((id) => !snapshot.evaluation(id));
  if (missing !== undefined) throw new AppError('internal', `eval not found: ${missing}`);
  const needed = ids.find((id) => !isSafeToDelete(snapshot, id));
  if (needed !== undefined) throw new AppError('internal', `eval ${needed} is not safe to delete`);
  return [...new Set(ids)];
}

/** Whether an evaluation can be deleted. The job's next evaluation may need it while one of its allocations can run. */
function isSafeToDelete(snapshot: StateSnapshot, evalId: string): boolean {
  return snapshot.allocsByEval(evalId).every((alloc) => {
    const job = snapshot.job(alloc.Namespace, alloc.JobID);
    return isClientTerminal(alloc) || !job || job.Stop || job.Status === 'dead';
  });
}

function byFilter(snapshot: StateSnapshot, filter: string): string[] {
  const matches = compileFilter(filter, Evaluation);
  const ids: string[] = [];
  for (const evaluation of snapshot.evalsByPrefix('')) {
    if (matches(evaluation) && isSafeToDelete(snapshot, evaluation.ID)) ids.push(evaluation.ID);
  }
  return ids;
}
