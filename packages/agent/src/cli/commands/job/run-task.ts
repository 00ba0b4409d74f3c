// SPDX-License-Identifier: MPL-2.0

import { ApiError, hasApiReason, type Job_RunTask, type ReplyOf, routes } from '@serai/api';
import { AppError, UsageError } from '#base';
import { type CommandContext, defineCommand } from '../../command.ts';
import { policyOverrideFlag } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { findJobId, type JobId, jobTarget } from '../../connection/find.ts';
import { attempting, connectionProblem, describeFailure } from '../../failure.ts';
import { followOneOffRun, NotStartedError } from '../../monitor/one-off-run.ts';

/** The exit codes that are not the task's own, as with "docker run" and in shells. */
const exit = { notRun: 125, interrupted: 130 } as const;

/** The `serai job run-task` command. */
export const command = defineCommand({
  usage: 'job run-task [options] <job> [<command> [<args>...]]',
  help: `
Runs a task of a job once, in a new allocation, and prints its output. The task has the same image, variables, networks
and volumes, but no services or static ports. A volume that allows one writer is read-only, unless its group has no
instances or runs once. The run is a batch job named "<job>/run-…".

Exits with the task's exit code, or with 125 if it could not be run or followed. Ctrl-C stops the task. It has no standard input:
for a terminal, use "serai alloc exec".`,
  flags: {
    group: { kind: 'text', hint: 'group', help: 'Group of the task, if the job has several.' },
    task: { kind: 'text', hint: 'task', help: 'Task to run, if the group has several.' },
    env: {
      kind: 'list',
      hint: 'key=value',
      help: 'Additional environment variable. All who may read jobs can see its value.',
    },
    user: { kind: 'text', hint: 'user', help: "User to run as. Default: the task's." },
    entrypoint: { kind: 'list', hint: 'word', help: "Replace a container's entrypoint, one word per flag." },
    detach: { kind: 'bool', help: 'Print the ID of the batch job and return immediately.' },
    ...policyOverrideFlag,
    'vault-token': { kind: 'text', help: 'Vault token of the submitter.' },
  },
  usesApi: true,
  errorExitCode: exit.notRun,
  run: async (context, flags, args) => {
    const [input, ...words] = args;
    if (input === undefined) throw new UsageError('this command takes a job, and optionally a command');
    const api = connect(context, flags);
    const job = await findJobId(api, input);
    const body = {
      Group: flags.text('group'),
      Task: flags.text('task'),
      Command: words[0] === '--' ? words.slice(1) : words,
      Entrypoint: flags.list('entrypoint'),
      Env: parseEnv(flags.list('env')),
      User: flags.text('user'),
      PolicyOverride: flags.bool('policy-override'),
      VaultToken: flags.text('vault-token') || (context.env['VAULT_TOKEN'] ?? ''),
    };
    const started = api.client.value(routes.jobs.runTask, { ...jobTarget(api, job), body });
    return await runOneOff(api, context, { job, started, detaches: flags.bool('detach') });
  },
});

interface OneOff {
  readonly job: JobId;
  /** The request that starts the run. */
  readonly started: Promise<
    ReplyOf<typeof Job_RunTask> & Pick<Parameters<typeof followOneOffRun>[2], 'attach'>
  >;
  readonly detaches: boolean;
}

/** Sees a run of `job run-task` or `compose run` through, copies its output, and returns its exit code. */
export async function runOneOff(
  api: Api,
  context: CommandContext,
  { job: id, started, detaches }: OneOff,
): Promise<number> {
  const parent = jobTarget(api, id);
  const where = `-namespace=${parent.options.namespace}`;
  const request = started.catch((error: unknown) => {
    if (isResponseLost(error))
      context.ui.warn(
        `The command may run anyway: look for "${id.ID}/run-…" in "serai job status ${where}".`,
      );
    throw error;
  });
  const run = await attempting('Error running task', request);
  if (run.Warnings !== '') context.ui.warn(run.Warnings);
  if (detaches) {
    context.ui.output(run.JobID);
    return 0;
  }
  const job = { ...parent, params: { id: run.JobID } };
  const stop = (): Promise<unknown> =>
    attempting(`Error stopping job ${run.JobID}`, api.client.value(routes.jobs.deregister, job));
  try {
    const code = await followOneOffRun(api, context, {
      job,
      task: run.Task,
      evalId: run.EvalID,
      attach: run.attach,
    });
    // The user has seen the failure, and a stopped job causes no alert. The exit code stays that of the task.
    if (code !== 0) await stop().catch((error: unknown) => context.ui.warn(describeFailure(error).message));
    return code;
  } catch (error) {
    // Stopping a command halfway, or running it twice, may do more harm than a lost result.
    if (!context.signal.aborted && !(error instanceof NotStartedError)) {
      const of = `${where} ${run.JobID}`;
      context.ui.error(`Error following the run: ${describeFailure(error).message}`);
      context.ui.error(
        `The command may have run, or may still be running. See "serai job status ${of}" and "serai job logs ${of}".`,
      );
      return exit.notRun;
    }
    // Otherwise it would run later, or go on, with nobody to see its result.
    await stop();
    if (context.signal.aborted) return exit.interrupted;
    throw error;
  }
}

/** Whether a request failed on its way, so that the servers may have carried it out. */
function isResponseLost(error: unknown): boolean {
  if (error instanceof ApiError)
    return [502, 504].includes(error.status) || hasApiReason(error, 'session-lost');
  return error instanceof AppError && error.code === 'unavailable' && !connectionProblem(error);
}

/** Parses the values of `-env`. */
export function parseEnv(pairs: readonly string[]): Record<string, string> | null {
  const entries = pairs.map((pair): [string, string] => {
    const at = pair.indexOf('=');
    if (at <= 0) throw new UsageError(`invalid -env ${JSON.stringify(pair)}: use key=value`);
    return [pair.slice(0, at), pair.slice(at + 1)];
  });
  return entries.length > 0 ? Object.fromEntries(entries) : null;
}
