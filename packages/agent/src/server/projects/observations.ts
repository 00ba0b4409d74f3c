// SPDX-License-Identifier: MPL-2.0
// Gathers what a service's status depends on besides the cluster state.

import type { StateSnapshot } from '#state';
import { requestFailures } from '../overview/status/requests.ts';
import type { Observations } from '../overview/status/status.ts';
import { unreachableNodes } from '../overview/status/unreachable.ts';
import type { ProjectContext } from './context.ts';

/** Returns the time, the silent nodes and the failing requests, as the leader knows them now. */
export const currentObservations = (context: ProjectContext, state: StateSnapshot): Observations => ({
  nowMs: context.clock.nowMs(),
  unreachable: unreachableNodes(context, state),
  requests: requestFailures(context, state),
});
