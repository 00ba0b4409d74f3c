// SPDX-License-Identifier: MPL-2.0
// The data sources of a task's templates. Each task has its own, since they use its credentials. The hook creates them
// before the first rendering, once identity, token and user are in `setup`.

import type { TaskSetup } from '#drivers';
import type { SourceName, TemplateSource } from '#template';
import type { TaskContext } from '../task-runner/task-hook.ts';

/** Creates a template data source for one task. */
export type SourceFactory = (context: TaskContext, setup: TaskSetup) => TemplateSource;

/**
 * The template data sources that a client offers, by name. A template that uses a missing one fails with an explanatory
 * error.
 */
export type TaskSources = Partial<Readonly<Record<SourceName, SourceFactory>>>;
