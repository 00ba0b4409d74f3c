// SPDX-License-Identifier: MPL-2.0
import { Eval_Delete, Eval_List, type routes } from '@serai/api';
import { AppError } from '#base';
import type { HandlersOf } from '../request/call.ts';
import { json } from '../response/outcome.ts';
import { listed } from './found.ts';

/**
 * Maximum number of evaluation IDs in one delete request, as many as Nomad puts in one log entry. Requests with more
 * are rejected.
 */
const maxDeletedIds = 7_281;

/** HTTP handlers for scheduler evaluations. */
export const evaluationHandlers: HandlersOf<typeof routes.evaluations> = {
  list: async (call) => {
    const { job = '', status = '', sort: Sort = '' } = call.query;
    const args = { ...call.read(), FilterJobID: job, FilterEvalStatus: status, Sort };
    if (args.Filter !== '' && (job !== '' || status !== ''))
      throw new AppError('invalid', 'Filter expression cannot be used with other filter parameters');
    const reply = await call.services.rpc.call(Eval_List, args, call);
    return listed(reply.Evaluations, reply);
  },

  delete: async (call) => {
    const { EvalIDs, Filter } = call.body;
    const count = EvalIDs?.length ?? 0;
    if (count === 0 && Filter === '')
      throw new AppError('invalid', 'evals must be deleted by either ID or filter: none was given');
    if (count > 0 && Filter !== '')
      throw new AppError('invalid', 'evals cannot be deleted by both ID and filter');
    if (count > maxDeletedIds)
      throw new AppError(
        'invalid',
        `request includes ${count} evaluations, must be ${maxDeletedIds} or fewer`,
      );
    const reply = await call.services.rpc.call(Eval_Delete, { ...call.write(), EvalIDs, Filter }, call);
    return json(reply, { Index: reply.Index });
  },
};
