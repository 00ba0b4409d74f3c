// SPDX-License-Identifier: MPL-2.0
import { needsTaskCommands, tasksOf } from '#model';
import type { AdmissionRule } from '../rule.ts';

/** Job admission rule: no server may be so old that it would drop a task's `post_start` or `pre_stop` settings. */
export const taskCommandsRule: AdmissionRule = {
  name: 'task-commands',
  check: (job, { state }) => ({
    errors: (state.hasCurrentSchema() ? [] : tasksOf(job).filter(needsTaskCommands)).map(
      ({ Name }) =>
        `task ${JSON.stringify(Name)} has post_start or pre_stop settings that older servers would drop: upgrade all servers first`,
    ),
  }),
};
