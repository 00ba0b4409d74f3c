// SPDX-License-Identifier: MPL-2.0
// Apply.*: declarative configuration.

import { ApplyRequest, ApplyResult } from '../objects/apply.ts';
import { writes } from '../permissions/access.ts';
import { str, struct } from '../schema.ts';
import { method, writeMeta, writeRequest } from './method.ts';

/**
 * RPC that makes the cluster match a set of objects. The caller must be allowed to read each, and to make each change
 * through that object's own RPC.
 */
export const Apply_Run = method('Apply.Run', writes('read-job', 'object'), {
  request: struct('ApplyRunRequest', {
    Apply: ApplyRequest,
    /** The commit of a Git source. Accepted only from the server's own process. */
    Commit: str,
    ...writeRequest,
  }),
  reply: struct('ApplyRunResponse', { Result: ApplyResult, ...writeMeta }),
});
