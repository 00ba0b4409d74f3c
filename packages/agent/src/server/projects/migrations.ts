// SPDX-License-Identifier: MPL-2.0
// How a project's operations wait for a schema migration (a run-once group). Only its deadline or a person interrupts it.

import type { Allocation } from '@serai/api';
import { findTaskGroup, isTerminal, runsOnce } from '#model';
import { type StateReader, updateAllocDesiredTransition } from '#state';
import { jobEvaluation } from '../evals/evaluations.ts';
import type { OperationRun } from '../operations/kind.ts';
import type { ProjectContext, ProjectName } from './context.ts';
import { type Run, untilJob } from './job-steps.ts';
import { isActive } from './progress.ts';

type WritingRun = Run & Pick<OperationRun<ProjectContext, ProjectName, never>, 'save'>;

const runningMigrations = (state: StateReader, { Namespace, ID }: ProjectName): Allocation[] =>
  state
    .activeAllocsIncludingPurged(Namespace, ID)
    .filter((alloc) => !isTerminal(alloc) && runsOnce(findTaskGroup(alloc.Job, alloc.TaskGroup)));

const hasMissedDeadline = ({ DeploymentStatus }: Allocation): boolean => DeploymentStatus?.Healthy === false;

/** Waits until the running schema migrations have ended or missed their deadline, or the operation's undo is canceled. */
export async function awaitMigrationDeadline(run: Run): Promise<void> {
  const awaited = (state: StateReader): Allocation | undefined =>
    run.stored().IsUndoCanceled
      ? undefined
      : runningMigrations(state, run.args).find((alloc) => !hasMissedDeadline(alloc));
  const migration = awaited(run.context.store.snapshot());
  if (!migration) return;

  const scope = `-namespace=${run.args.Namespace}`;
  const command =
    run.stored().Status === 'undoing'
      ? `serai operation cancel ${scope} ${run.id.slice(0, 8)}`
      : `serai alloc stop -detach ${scope} ${migration.ID.slice(0, 8)}`;
  const what = `the migration "${migration.TaskGroup}"`;
  await run.log(`Waiting for ${what} to end. To interrupt it, run "${command}"`);
  const ended = untilJob(run, (state) => !awaited(state));
  await run.waitFor(what, ended);
}

/** Has the scheduler stop the running schema migrations, without repeating them. */
export async function interruptMigrations(run: WritingRun): Promise<void> {
  const running = runningMigrations(run.context.store.snapshot(), run.args);
  if (running.length === 0) return;
  await run.warn(
    ...running.map(
      ({ TaskGroup }) =>
        `Interrupting the migration "${TaskGroup}". Any changes that it made to the data remain`,
    ),
  );

  const stop = { Migrate: true, Reschedule: null, ForceReschedule: null, NoShutdownDelay: null };
  await run.save((tx, stamp) => {
    const job = tx.job(run.args.Namespace, run.args.ID);
    updateAllocDesiredTransition(tx, {
      transitions: new Map(running.map(({ ID }) => [ID, stop])),
      evals: job ? [jobEvaluation(job, { triggeredBy: 'alloc-stop' }, stamp)] : [],
      nowNs: stamp.nowNs,
    });
  });
  await untilJob(run, (state) => runningMigrations(state, run.args).length === 0);
}

/** Waits for a schema migration that no operation is in charge of, and interrupts it if it misses its deadline. */
export async function awaitMigration(run: WritingRun): Promise<void> {
  await awaitMigrationDeadline(run);
  if (runningMigrations(run.context.store.snapshot(), run.args).every(hasMissedDeadline))
    await interruptMigrations(run);
}

/** Waits until the schema migrations of a canceled job version have exited, which they may do long after a kill signal. */
export async function awaitCanceledMigrations(
  run: Run,
  { version, sinceIndex }: { readonly version: number; readonly sinceIndex: number },
): Promise<void> {
  const ended = untilJob(run, (state) => {
    const runs = state
      .allocsIncludingPurged(run.args.Namespace, run.args.ID)
      .filter(
        ({ Job: job, TaskGroup, CreateIndex }) =>
          CreateIndex > sinceIndex && job?.Version === version && runsOnce(findTaskGroup(job, TaskGroup)),
      );
    return runs.some(isActive) ? run.stored().IsUndoCanceled && [] : runs;
  });
  for (const { TaskGroup, TaskStates } of await run.waitFor('the migration to exit', ended)) {
    const exit = TaskStates?.[TaskGroup]?.Events?.findLast(({ Type }) => Type === 'Terminated');
    await run.log(
      `The migration "${TaskGroup}" ${exit ? `exited with code ${exit.ExitCode}` : 'was stopped'}. Any changes that it made to the data remain`,
    );
  }
}
