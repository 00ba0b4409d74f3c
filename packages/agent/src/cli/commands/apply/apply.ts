// SPDX-License-Identifier: MPL-2.0

import { realpathSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { type ApplyChange, type ApplyObject, type ApplyRequest, type ApplyResult, routes } from '@serai/api';
import { counted, systemRandom, UsageError } from '#base';
import { localFiles, readDeclaredObjects } from '#jobspec';
import { isPartlyInEffect } from '#model';
import { type CommandContext, defineCommand, incompleteExitCode } from '../../command.ts';
import { exactArgs, verboseFlag } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { type Guarded, guardFlags, guardWrite } from '../../guard.ts';
import { formatJobDiff, withoutSecrets } from '../../output/job-diff.ts';
import { type Color, paint } from '../../output/ui.ts';
import type { Ui } from '../../terminal.ts';
import { waitForAppliedJobs, waitForUnchangedJobs } from './wait.ts';

/** The exit code of `apply -check` if the cluster differs from the directory. */
const driftExitCode = 2;

/** The `serai apply` command. */
export const command = defineCommand({
  usage: 'apply [options] <directory>',
  help: `
Makes the cluster match the files below a directory: jobs (*.nomad.hcl, with variables in *.vars.hcl), namespaces
(*.namespace.hcl), ACL policies (*.policy.hcl), volumes (*.volume.hcl) and mesh intentions (*.intentions.hcl). -namespace
applies to objects that name none.

It shows one plan, asks for confirmation on a terminal, applies the changes in dependency order and waits for the
deployments, including those of an earlier run. A deployment that failed is tried again. If any file has an error, nothing is
changed.

Exits with 0 on success, which includes new canaries that are healthy and wait for promotion, and 1 on an error or a
failed deployment. Exits with 2 if a planned change is left for later. With -check, exits with 2 if the cluster differs
or a job has failed.`,
  flags: {
    check: { kind: 'bool', help: 'Show the plan and change nothing.' },
    detach: { kind: 'bool', help: 'Do not wait for deployments.' },
    prune: {
      kind: 'bool',
      help: 'Remove what this source created and no longer declares. Volumes are never removed.',
    },
    source: {
      kind: 'text',
      hint: 'name',
      help: "Name under which created objects are recorded for -prune. Defaults to this machine's name and the directory's path.",
    },
    ...guardFlags,
    ...verboseFlag,
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the path of the directory');
    const { ui, ask, env, signal } = context;
    const root = resolve(context.cwd, args[0] ?? '');
    if (!statSync(root, { throwIfNoEntry: false })?.isDirectory())
      throw new UsageError(`${JSON.stringify(args[0])} is not a directory`);
    const { objects, warnings, isPartial, secrets } = readDeclaredObjects(root, {
      random: systemRandom,
      filesAt: localFiles,
      env,
    });
    if (flags.bool('prune') && isPartial)
      throw new Error(
        ['Nothing was changed. Run "git submodule update --init", or omit -prune:', ...warnings].join('\n'),
      );
    const api = connect(context, flags);
    const request = {
      Source: flags.text('source') || `${hostname()}${realpathSync(root)}`,
      Prune: flags.bool('prune'),
    };
    const Objects = objects.map((object) => ({ ...object, Submission: null }));
    const plan = await api.client.value(routes.apply.run, {
      body: { ...request, Objects, DryRun: true, PlanID: '' },
      signal,
    });
    for (const warning of [...warnings, ...(plan.Warnings ?? [])]) ui.warn(`Warning: ${warning}`);
    printPlan(ui, plan, { verbose: flags.bool('verbose'), secrets });
    const hasUnserved = plan.Warnings?.some(isPartlyInEffect) === true;
    if (flags.bool('check')) {
      for (const { Namespace, ID, Reason } of plan.Undeployed ?? [])
        ui.warn(`Job ${Namespace}/${ID} is not deployed: ${Reason}`);
      const hasFailed = hasUnserved || plan.Undeployed?.some(({ Failed }) => Failed);
      return plan.Changes?.length || hasFailed ? driftExitCode : 0;
    }
    const detach = flags.bool('detach');
    const awaitUnchanged = (hasFailed = false): Promise<number> =>
      waitForUnchangedJobs(api, context, {
        jobs: plan.Undeployed ?? [],
        request: { ...request, Objects },
        once: detach || hasFailed,
      });
    const body = { ...request, Objects: objects, DryRun: false, PlanID: plan.PlanID };
    if (!plan.Changes?.length) {
      // An empty plan still records what this source declares, which other sources must not prune.
      await api.client.value(routes.apply.run, { body, signal });
      return (await awaitUnchanged()) || (hasUnserved ? incompleteExitCode : 0);
    }
    await guardAccessChanges({ ...context, api, flags }, plan, objects);
    const summary = `The plan in this command's output changes ${counted(plan.Changes.length, 'object')}.`;
    if (
      ask &&
      !flags.bool('yes') &&
      !/^y(es)?$/i.test((await ask('Apply these changes? [y/N] ', summary)).trim())
    )
      return 1;
    const result = await api.client.value(routes.apply.run, { body, signal });
    for (const warning of result.Warnings ?? [])
      if (!plan.Warnings?.includes(warning)) ui.warn(`Warning: ${warning}`);
    const done = (result.Changes ?? []).filter(({ Done }) => Done);
    ui.output(`Applied ${done.length} of ${plan.Changes.length} changes.`);
    if (result.Error !== '') throw new Error(result.Error);
    const isDeployed = detach || (await waitForAppliedJobs(api, context, done));
    const code = Math.max(isDeployed ? 0 : 1, await awaitUnchanged(!isDeployed));
    const postponed = (result.Changes ?? []).filter(isPostponed);
    const removed =
      postponed.length > 0 && code === 0 && !detach
        ? await removePostponed(api, context, { body, result })
        : [];
    for (const name of postponed.map(nameOf))
      ui.output(
        removed.includes(name) ? `Removed ${name}.` : `Kept ${name} for a later "serai apply -prune".`,
      );
    const isLeft = (change: ApplyChange): boolean =>
      !change.Done && !removed.includes(nameOf(change)) && !(detach && isPostponed(change));
    const isIncomplete = result.Changes?.some(isLeft) || result.Warnings?.some(isPartlyInEffect);
    return code === 0 && isIncomplete ? incompleteExitCode : code;
  },
});

const nameOf = ({ Kind, Namespace, ID }: ApplyChange): string =>
  `${Kind} ${Namespace === '' ? '' : `${Namespace}/`}${ID}`;

const isPostponed = ({ Action, Details }: ApplyChange): boolean =>
  Action === 'remove' && Boolean(Details?.length);

/** Applies again, unless that would do more than the removals of the confirmed plan. Returns the names of what it removed. */
async function removePostponed(
  { client }: Api,
  { signal }: CommandContext,
  { body, result }: { readonly body: ApplyRequest; readonly result: ApplyResult },
): Promise<string[]> {
  const confirmed = new Set(result.Changes?.filter(({ Action }) => Action === 'remove').map(nameOf));
  const plan = await client.value(routes.apply.run, { body: { ...body, DryRun: true, PlanID: '' }, signal });
  if (!plan.Changes?.every((change) => confirmed.has(nameOf(change)))) return [];
  const last = await client.value(routes.apply.run, { body: { ...body, PlanID: plan.PlanID }, signal });
  if (last.Error !== '') throw new Error(last.Error);
  return (last.Changes ?? []).filter(({ Done }) => Done).map(nameOf);
}

/** Shows the impact of the namespaces and ACL policies that a plan writes, and asks for confirmation where needed. */
async function guardAccessChanges(
  call: Guarded,
  { Changes }: ApplyResult,
  objects: readonly ApplyObject[],
): Promise<void> {
  for (const { Kind, Path, Spec } of objects.filter(
    ({ Kind }) => Kind === 'namespace' || Kind === 'policy',
  )) {
    const change = Changes?.find((each) => each.Path === Path);
    if (!change) continue;
    // A policy's file holds only its rules, so an update takes the other fields from the stored policy.
    const stored =
      Kind === 'policy' &&
      change.Action === 'update' &&
      (await call.api.client.value(routes.aclPolicies.get, { params: { name: change.ID } }));
    await guardWrite(call, Kind, { ...stored, ...(Spec as object), Name: change.ID });
  }
}

const colors: Readonly<Record<string, Color>> = { create: 'green', update: 'yellow', remove: 'red' };

function printPlan(
  ui: Ui,
  { Changes, Unchanged }: ApplyResult,
  { verbose, secrets }: { readonly verbose: boolean; readonly secrets: readonly string[] },
): void {
  const changes = Changes ?? [];
  for (const change of changes) {
    const { Action, Path, Details, Diff } = change;
    ui.output(
      `${paint(ui, colors[Action] ?? 'cyan', Action.padEnd(6))} ${nameOf(change)}${Path === '' ? '' : ` (${Path})`}`,
    );
    const lines = Diff
      ? formatJobDiff(withoutSecrets(Diff, secrets), { ui, verbose }).split('\n').slice(1)
      : (Details ?? []);
    for (const line of lines) ui.output(`       ${line}`.trimEnd());
  }
  const count = (action: ApplyChange['Action']): number =>
    changes.filter(({ Action }) => Action === action).length;
  ui.output(
    `Plan: ${count('create')} to create, ${count('update')} to update, ${count('remove')} to remove, ${Unchanged} unchanged.`,
  );
}
