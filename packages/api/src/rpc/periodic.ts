// SPDX-License-Identifier: MPL-2.0
// Periodic.*: jobs that are launched by the clock.

import { writes } from '../permissions/access.ts';
import { anyOf } from '../permissions/requirement.ts';
import { type Static, str, struct, uint } from '../schema.ts';
import { method, writeMeta, writeRequest } from './method.ts';

/** The evaluation created by launching a periodic job immediately. */
export const PeriodicForceResponse = struct('PeriodicForceResponse', {
  EvalID: str,
  EvalCreateIndex: uint,
  ...writeMeta,
});
export interface PeriodicForceResponse extends Static<typeof PeriodicForceResponse> {}

/** RPC that launches a periodic job immediately, regardless of its schedule and of any running child jobs. */
export const Periodic_Force = method(
  'Periodic.Force',
  writes(anyOf('dispatch-job', 'submit-job', 'force-periodic-job')),
  {
    request: struct('PeriodicForceRequest', { JobID: str, ...writeRequest }),
    reply: PeriodicForceResponse,
  },
);
