// SPDX-License-Identifier: MPL-2.0
// Monitors a deployment until it finishes or needs manual promotion.

import {
  type AllocListStub,
  type Deployment,
  type Evaluation,
  lacksHealthyCanaries,
  routes,
  unlessStatus,
} from '@serai/api';
import { isPromotable } from '#model';
import type { CommandContext } from '../command.ts';
import type { Api } from '../connection/api.ts';
import { shortId } from '../output/format.ts';
import { LiveBlock } from '../output/live-block.ts';
import { paint } from '../output/ui.ts';
import { deploymentText, waitingLines } from '../sections/deployment.ts';
import { allocationsText } from '../sections/job.ts';
import type { Ui } from '../terminal.ts';
import { type Excerpt, failedOutput } from './failed-output.ts';
import { LatePlacement } from './late-placement.ts';
import { explainEvaluation } from './missing-drivers.ts';
import { taskProblems } from './task-problems.ts';
import { Timeline } from './timeline.ts';

/** Whether all canaries are healthy and require manual promotion. `allocations` is called only if the counts allow it. */
export async function waitsForPromotion(
  { TaskGroups }: Pick<Deployment, 'TaskGroups'>,
  allocations: () => Promise<
    readonly Pick<
      AllocListStub,
      'ID' | 'JobType' | 'TaskGroup' | 'DeploymentStatus' | 'DesiredStatus' | 'ClientStatus'
    >[]
  >,
): Promise<boolean> {
  const open = Object.values(TaskGroups ?? {}).filter((g) => g.DesiredCanaries > 0 && !g.Promoted);
  if (open.length === 0 || open.some((g) => g.AutoPromote) || lacksHealthyCanaries({ TaskGroups }))
    return false;
  // HealthyAllocs also counts allocations that were updated in place, as after a revert during a rollout.
  const healthy = new Set(
    (await allocations()).flatMap((alloc) => (isPromotable(alloc, alloc.JobType) ? alloc.ID : [])),
  );
  return open.every(
    (g) => (g.PlacedCanaries ?? []).filter((id) => healthy.has(id)).length >= g.DesiredCanaries,
  );
}

/** Number of polls for a rollback deployment before giving up. */
const rollbackPolls = 20;

/** Interval between polls of task events, in milliseconds. */
const tasksEveryMs = 1_000;

const bodyIndent = '    ';

interface DeploymentMonitorOptions {
  readonly verbose: boolean;
  /** Poll interval in milliseconds. By default, polling is fast at first and then slows down. */
  readonly everyMs?: number;
}

/** Prints a deployment's progress until it finishes or needs manual promotion, and follows a rollback. */
export class DeploymentMonitor {
  readonly #api: Api;
  readonly #context: CommandContext;
  readonly #verbose: boolean;
  readonly #everyMs: number | undefined;
  readonly #timeline: Timeline;
  #display: readonly string[] = [];
  #problems: readonly string[] = [];
  /** The groups whose allocations all ran before the deployment. */
  #kept: ReadonlySet<string> = new Set();
  /** When the deployment's job version was submitted, in Unix nanoseconds. Read on first use. */
  #beganNs: number | undefined;
  #groupCount = 0;
  #tasksAtMs = 0;
  #isUnplaced = false;

  constructor(api: Api, context: CommandContext, options: DeploymentMonitorOptions) {
    this.#api = api;
    this.#context = context;
    this.#verbose = options.verbose;
    this.#everyMs = options.everyMs;
    this.#timeline = new Timeline(context);
  }

  /** Whether `follow` ended because a group could not be placed when its turn came. */
  get isUnplaced(): boolean {
    return this.#isUnplaced;
  }

  /** Monitors the deployment. Resolves with true if it succeeded or is waiting for promotion. */
  async follow(deploymentId: string): Promise<boolean> {
    const id = JSON.stringify(shortId(deploymentId, this.#verbose));
    this.#timeline.headline(`Monitoring deployment ${id}`);
    // A rollback is followed by the same monitor.
    this.#problems = [];
    this.#kept = new Set();
    this.#beganNs = undefined;
    this.#tasksAtMs = 0;
    const { ui, env } = this.#context;
    const screen = ui.interactive && env['TERM'] !== 'dumb' ? new LiveBlock(ui) : undefined;
    const input = { params: { id: deploymentId } };
    const watch = { route: routes.deployments.get, input, everyMs: this.#everyMs };
    const placement = new LatePlacement(this.#api, this.#context);
    return await this.#timeline.follow(this.#api, watch, async (deployment) => {
      const waits = await waitsForPromotion(deployment, () => this.#allocations(deployment));
      await this.#refreshTaskProblems(deployment);
      if (!screen) this.#print(deployment, waits);
      else await this.#draw(screen, deployment, waits);
      if (isOver(deployment)) {
        if (deployment.Status === 'failed') await this.#printFailedOutput(deployment);
        await this.#followRollback(deployment);
        return deployment.Status === 'successful';
      }
      if (waits) return true;
      const blocked = await placement.failure(deployment);
      if (blocked) await this.#printUnplaced(blocked);
      return blocked ? false : undefined;
    });
  }

  async #printFailedOutput(deployment: Deployment): Promise<void> {
    const allocs = await this.#allocations(deployment);
    this.#printOutput(await failedOutput(this.#api, allocs, this.#context.signal));
  }

  #printOutput(excerpts: readonly Excerpt[]): void {
    const { ui } = this.#context;
    for (const { title, lines } of excerpts) {
      this.#timeline.line(paint(ui, 'yellow', title));
      for (const line of lines) ui.output(`      ${line}`);
    }
  }

  async #printUnplaced(blocked: Evaluation): Promise<void> {
    const { ui } = this.#context;
    const { groups, advice } = await explainEvaluation(this.#api, this.#context, blocked);
    this.#isUnplaced = true;
    this.#timeline.headline('The deployment failed to place all allocations, and goes on when it can:');
    for (const { title, reasons } of groups) {
      this.#timeline.line(paint(ui, 'yellow', title));
      for (const text of reasons) ui.output(`      ${text}`);
    }
    for (const text of advice) ui.output(`      ${text}`);
  }

  /** Refreshes the task problems while any group has allocations that are not healthy. */
  async #refreshTaskProblems(deployment: Deployment): Promise<void> {
    const { clock } = this.#context;
    const groups = Object.values(deployment.TaskGroups ?? {});
    const isDue =
      isOver(deployment) || groups.length !== this.#groupCount || clock.monotonicMs() >= this.#tasksAtMs;
    if (!isDue || !groups.some((g) => g.HealthyAllocs < g.PlacedAllocs)) return;
    this.#groupCount = groups.length;
    this.#tasksAtMs = clock.monotonicMs() + tasksEveryMs;
    const allocs = await this.#allocations(deployment);
    // An allocation that was updated in place may have crashed long ago.
    const started = allocs.filter(({ CreateIndex }) => CreateIndex >= deployment.CreateIndex);
    const older = allocs.filter(({ CreateIndex }) => CreateIndex < deployment.CreateIndex);
    const recent = older.length > 0 ? taskProblems(older, await this.#began(deployment)) : [];
    this.#problems = [...taskProblems(started), ...recent];
    this.#kept = groupsOf(older).difference(groupsOf(started));
  }

  async #began({ JobID: id, JobVersion, Namespace: namespace }: Deployment): Promise<number> {
    if (this.#beganNs !== undefined) return this.#beganNs;
    const of = { params: { id }, options: { namespace }, signal: this.#context.signal };
    const job = await unlessStatus([403, 404], this.#api.client.value(routes.jobs.versions, of));
    this.#beganNs = job?.Versions?.find(({ Version }) => Version === JobVersion)?.SubmitTime ?? 0;
    return this.#beganNs;
  }

  /** Monitors the rollback that a failed deployment started, if any. Its result does not affect the exit code. */
  async #followRollback(failed: Deployment): Promise<void> {
    if (failed.Status !== 'failed' || !/rolling back/i.test(failed.StatusDescription)) return;
    for (let poll = 0; poll < rollbackPolls; poll++) {
      const latest = await this.#api.client.value(routes.jobs.deployment, {
        params: { id: failed.JobID },
        options: { namespace: failed.Namespace },
        signal: this.#context.signal,
      });
      if (latest && latest.ID !== failed.ID && latest.CreateIndex > failed.CreateIndex) {
        await this.follow(latest.ID);
        return;
      }
      await this.#timeline.pause(this.#everyMs);
    }
  }

  /** Redraws the progress in place, with the same table as `deployment status`. */
  async #draw(screen: LiveBlock, deployment: Deployment, waits: boolean): Promise<void> {
    const { ui, clock } = this.#context;
    const over = isOver(deployment) || waits;
    const id = JSON.stringify(shortId(deployment.ID, this.#verbose));
    const sign = over ? endSign(ui, deployment) : screen.spin();
    const display = { verbose: this.#verbose, ui, nowMs: clock.nowMs() };
    // The final output is not truncated.
    const width = over ? Infinity : ui.width - bodyIndent.length - 1;
    const parts = [deploymentText(deployment, display, width)];
    if (this.#verbose) parts.push(allocationsText(await this.#allocations(deployment), display));
    const notes = [...keptLines(deployment, this.#kept).values(), ...this.#problems];
    if (notes.length > 0) parts.push(notes.join('\n'));
    const body = parts.join('\n\n').split('\n');
    const lines = [
      `  ${sign} Deployment ${id} ${over ? endText(deployment, waits) : 'in progress...'}`,
      '',
      ...body.map((line) => (line === '' ? '' : `${bodyIndent}${line}`)),
    ];
    if (over) await screen.finish(lines);
    else await screen.draw(lines);
  }

  async #allocations({ ID: id }: Deployment): Promise<readonly AllocListStub[]> {
    const of = { params: { id }, signal: this.#context.signal };
    return (await this.#api.client.value(routes.deployments.allocations, of)) ?? [];
  }

  /** Prints one line for each change, for output that is not a terminal. */
  #print(deployment: Deployment, waits: boolean): void {
    const id = JSON.stringify(shortId(deployment.ID, this.#verbose));
    const waiting = isOver(deployment) ? [] : waitingLines(deployment);
    const lines = [...progress(deployment, this.#kept), ...waiting, ...this.#problems];
    for (const line of lines) if (!this.#display.includes(line)) this.#timeline.line(line);
    this.#display = lines;
    if (isOver(deployment)) {
      this.#timeline.headline(`Deployment ${id} ${deployment.Status}`);
      if (deployment.Status !== 'successful') this.#timeline.line(deployment.StatusDescription);
    } else if (waits) {
      this.#timeline.line(`Deployment ${id} ${endText(deployment, waits)}`);
    }
  }
}

function endSign(ui: Ui, { Status }: Deployment): string {
  if (Status === 'successful') return paint(ui, 'green', '✓');
  return Status === 'running' ? paint(ui, 'yellow', '!') : paint(ui, 'red', '×');
}

function endText({ ID, Namespace, Status }: Deployment, waits: boolean): string {
  return waits
    ? `requires promotion: run "serai deployment promote -namespace=${Namespace} ${shortId(ID)}"`
    : Status;
}

function isOver({ Status }: Deployment): boolean {
  return ['successful', 'failed', 'cancelled', 'blocked'].includes(Status);
}

const groupsOf = (allocs: readonly AllocListStub[]): Set<string> =>
  new Set(allocs.map(({ TaskGroup }) => TaskGroup));

/** Returns a line for each group that is not restarted, until its health has been confirmed. */
function keptLines(deployment: Deployment, kept: ReadonlySet<string>): Map<string, string> {
  const groups = isOver(deployment) ? [] : Object.entries(deployment.TaskGroups ?? {});
  return new Map(
    groups
      .filter(([name, g]) => kept.has(name) && g.PlacedAllocs >= g.DesiredTotal)
      .filter(([, g]) => g.UnhealthyAllocs === 0 && g.HealthyAllocs < g.PlacedAllocs)
      .map(([name]) => [name, `Group ${JSON.stringify(name)} is keeping its tasks`]),
  );
}

function progress(deployment: Deployment, kept: ReadonlySet<string>): readonly string[] {
  const unchanged = keptLines(deployment, kept);
  return Object.entries(deployment.TaskGroups ?? {})
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(
      ([name, g]) =>
        unchanged.get(name) ??
        `Group ${JSON.stringify(name)}: ${g.PlacedAllocs}/${g.DesiredTotal} placed, ${g.HealthyAllocs} healthy, ${g.UnhealthyAllocs} unhealthy`,
    );
}
