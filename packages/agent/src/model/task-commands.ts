// SPDX-License-Identifier: MPL-2.0
// The `post_start` and `pre_stop` commands of a task. Pure.

import type { Task, TaskCommand } from '@serai/api';

/** Maximum number of a task's `post_start` commands, and of its `pre_stop` commands. More are rejected. */
export const maxTaskCommands = 16;

type Commands = Pick<Task, 'PostStart' | 'PreStop' | 'LaterPreStops'>;

/** Returns a task's `pre_stop` commands, in the order in which they run. */
export const preStopsOf = ({ PreStop, LaterPreStops }: Commands): TaskCommand[] => [
  ...(PreStop ? [PreStop] : []),
  ...(LaterPreStops ?? []),
];

/** Returns a task's `post_start` and `pre_stop` commands. */
export const commandsOf = (task: Commands): TaskCommand[] => [...(task.PostStart ?? []), ...preStopsOf(task)];

/** Returns the commands of a task that may do more than the task itself: those with a user or privileges of their own. */
export const elevatedCommandsOf = (task: Commands): TaskCommand[] =>
  commandsOf(task).filter(({ User, Privileged }) => User || Privileged);

/** Whether a task has more than one plain `pre_stop` command, which is all that the previous release knows. */
export const needsTaskCommands = ({ PostStart, PreStop, LaterPreStops }: Commands): boolean =>
  Boolean(PostStart?.length || LaterPreStops?.length) ||
  Boolean(PreStop?.User || PreStop?.Privileged || PreStop?.WorkDir || PreStop?.Env);
