// SPDX-License-Identifier: MPL-2.0

import { formatDuration, millisecond, routes } from '@serai/api';
import { UsageError } from '#base';
import {
  type BatchSize,
  checkRestartTargets,
  outageWarnings,
  type RestartOptions,
  type RestartOutcome,
  type RestartSupervisor,
  restartInBatches,
  selectAllocsToRestart,
} from '#restart';
import { type CommandContext, defineCommand } from '../../command.ts';
import { exactArgs, verboseFlag } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { findJob, jobTarget } from '../../connection/find.ts';
import { describeFailure } from '../../failure.ts';
import { type FlagSpecs, type Flags, parseDurationMs } from '../../flags.ts';
import { Timeline } from '../../monitor/timeline.ts';
import { shortId } from '../../output/format.ts';

/** The flags of `job restart`. */
export const restartFlags = {
  'all-tasks': { kind: 'bool', help: 'Also restart tasks that have exited, in lifecycle order.' },
  'batch-size': {
    kind: 'text',
    hint: 'n|n%',
    default: '1',
    help: 'Number or percentage of allocations to restart at once.',
  },
  'batch-wait': {
    kind: 'text',
    hint: 'duration|ask',
    default: '0s',
    help: 'Time to wait between batches, or "ask" to prompt before each.',
  },
  group: { kind: 'list', help: 'Only allocations of this group.' },
  'no-shutdown-delay': {
    kind: 'bool',
    help: 'With -reschedule: stop tasks immediately, ignoring shutdown_delay.',
  },
  'on-error': {
    kind: 'text',
    hint: 'ask|fail',
    default: 'ask',
    help: 'What to do if an allocation fails to restart: "ask" prompts and "fail" aborts.',
  },
  reschedule: {
    kind: 'bool',
    help: 'Stop the allocations, so that the scheduler replaces them, instead of restarting their tasks. Service jobs only.',
  },
  task: { kind: 'list', help: 'Only this task.' },
  yes: {
    kind: 'bool',
    help: 'Skip the prompt for an ID prefix and, unless -on-error is given, continue after errors.',
  },
} satisfies FlagSpecs;

/**
 * Validates the flags of `job restart`.
 * @throws UsageError for conflicting flags, or if a prompt has no terminal
 */
export function parseRestartOptions(
  flags: Flags<keyof typeof restartFlags>,
  { ask, prompt = ask }: Pick<CommandContext, 'ask' | 'prompt'>,
): RestartOptions {
  const tasks = flags.list('task');
  const allTasks = flags.bool('all-tasks');
  const reschedule = flags.bool('reschedule');
  if (allTasks && tasks.length > 0)
    throw new UsageError('The -all-tasks and -task flags cannot be used together');
  if (reschedule && (allTasks || tasks.length > 0))
    throw new UsageError(
      'The -reschedule flag restarts whole allocations: it cannot be combined with -task or -all-tasks',
    );
  if (flags.bool('no-shutdown-delay') && !reschedule)
    throw new UsageError('The -no-shutdown-delay flag requires -reschedule');
  const yes = flags.bool('yes');
  const waitMs = batchWait(flags.text('batch-wait'));
  const onError = flags.text('on-error');
  if (onError !== 'ask' && onError !== 'fail')
    throw new UsageError(`-on-error must be ask or fail, not ${JSON.stringify(onError)}`);
  const asksOnError = onError === 'ask' && !(yes && !flags.has('on-error'));
  if (!prompt && waitMs === 'ask') throw new UsageError('-batch-wait=ask requires a terminal');
  if (!prompt && asksOnError)
    throw new UsageError(
      '-on-error=ask requires a terminal: pass -on-error=fail, or -yes to continue after errors',
    );
  // A script on a terminal stops at an error, unless it has asked for the question.
  const orFail = ask || flags.has('on-error') ? 'ask' : 'fail';
  return {
    groups: flags.list('group'),
    tasks,
    allTasks,
    reschedule,
    prefersSurge: !flags.has('reschedule') && !allTasks && tasks.length === 0,
    noShutdownDelay: flags.bool('no-shutdown-delay'),
    batch: parseBatchSize(flags.text('batch-size')),
    waitMs,
    onError: asksOnError ? orFail : onError === 'fail' ? 'fail' : 'continue',
  };
}

/** Parses `-batch-size`: a count such as `5` or a percentage such as `10%`. */
export function parseBatchSize(text: string): BatchSize {
  const match = /^(\d{1,9})(%?)$/.exec(text);
  const count = Number(match?.[1]);
  const percent = match?.[2] === '%';
  if (!match)
    throw new UsageError(
      `-batch-size must be a number such as 5 or a percentage such as 10%, not ${JSON.stringify(text)}`,
    );
  if (count < 1 || (percent && count > 100))
    throw new UsageError(
      `-batch-size must be ${percent ? 'between 1% and 100%' : 'at least 1'}, not ${text}`,
    );
  return { count, percent };
}

function batchWait(text: string): number | 'ask' {
  if (text === 'ask') return 'ask';
  const ms = parseDurationMs(text);
  if (ms === undefined || ms < 0)
    throw new UsageError(`-batch-wait must be a duration such as 30s or "ask", not ${JSON.stringify(text)}`);
  return ms;
}

/** The `serai job restart` command. */
export const command = defineCommand({
  usage: 'job restart [options] <job>',
  help: `
Restarts the allocations of a job in batches. By default, running tasks restart in place. With -reschedule, the
allocations are stopped and the scheduler replaces them, possibly on other nodes. A group with update.surge is
replaced by default, new allocation first, except in a Compose project; -task, -all-tasks or -reschedule=false restarts
it in place. In service and system jobs, each batch must be healthy again before the next begins, as the group's update
block defines health. An interrupt skips the remaining batches.

Exits with 0 if all allocations were restarted, and 1 if one failed or the restart was aborted.`,
  flags: { ...verboseFlag, ...restartFlags },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the job');
    const options = parseRestartOptions(flags, context);
    const api = connect(context, flags);
    const input = args[0] ?? '';
    const stub = await findJob(api, input);
    if (stub.ID !== input && !flags.bool('yes')) await confirm(context, stub.ID);
    const job = await api.client.value(routes.jobs.get, jobTarget(api, stub));
    const name = JSON.stringify(job.ID);
    if (job.Stop || job.Status === 'dead')
      throw new Error(`Job ${name} is ${job.Stop ? 'stopped' : 'dead'}: there is nothing to restart`);
    if (options.reschedule && job.Type !== 'service')
      throw new UsageError(`Jobs of type ${JSON.stringify(job.Type)} are not allowed to be rescheduled`);
    checkRestartTargets(job, options);
    const allocs = (await api.client.value(routes.jobs.allocations, jobTarget(api, stub))) ?? [];
    const chosen = selectAllocsToRestart(job, allocs, options);
    if (chosen.length === 0) {
      context.ui.output('No allocations to restart');
      return 0;
    }
    for (const warning of outageWarnings(job, chosen, options)) context.ui.warn(warning);
    const progress = new Timeline(context);
    const { signal } = context;
    const target = jobTarget(api, stub);
    const label = (id: string): string => JSON.stringify(shortId(id, flags.bool('verbose')));
    const restart = { client: api.client, signal, target, job, options, progress, label };
    return report(context, progress, await restartInBatches(restart, chosen, supervisor(context, progress)));
  },
});

async function confirm({ ask }: CommandContext, id: string): Promise<void> {
  const name = JSON.stringify(id);
  if (!ask) throw new Error(`the prefix matches job ${name}: use the full ID, or pass -yes`);
  const reply = await ask(`Are you sure you want to restart job ${name}? [y/N]`);
  if (!isYes(reply)) throw new Error('Cancelling job restart');
}

const isYes = (reply: string): boolean => ['y', 'yes'].includes(reply.toLowerCase());

function supervisor(
  { ask, prompt = ask, clock, signal, ui }: CommandContext,
  timeline: Timeline,
): RestartSupervisor {
  const wait = async (ms: number): Promise<void> => {
    timeline.headline(`Waiting ${formatDuration(ms * millisecond)} before restarting the next batch`);
    await clock.sleep(ms, signal);
  };
  return {
    wait,
    describe: (error) => describeFailure(error).message,
    confirmAfterError: async () => isYes((await prompt?.('Proceed with the next batch? [y/N]')) ?? ''),
    confirmBatch: async (next, of) => {
      for (;;) {
        const reply = (await prompt?.(`Proceed with batch ${next} of ${of}? [Y/n/<wait duration>]`)) ?? '';
        if (reply === '' || isYes(reply)) return true;
        if (['n', 'no'].includes(reply.toLowerCase())) return false;
        const ms = parseDurationMs(reply);
        if (ms !== undefined && ms >= 0) return await wait(ms).then(() => true);
        ui.error(`${JSON.stringify(reply)} is not valid: enter yes, no or a duration such as 30s`);
      }
    },
  };
}

/** Prints the outcome and returns the exit code. */
function report(
  { ui }: CommandContext,
  timeline: Timeline,
  { aborted, restarted, failures, left }: RestartOutcome,
): number {
  if (aborted === '' && failures.length === 0) {
    timeline.headline('Finished job restart');
    ui.output('\nAll allocations restarted successfully!');
    return 0;
  }
  timeline.headline(aborted === '' ? 'Finished job restart with errors' : `Job restart ended: ${aborted}`);
  ui.error(`\n${restarted} restarted, ${failures.length} failed, ${left} not restarted`);
  if (failures.length > 0) ui.error(failures.map((line) => `  * ${line}`).join('\n'));
  return 1;
}
