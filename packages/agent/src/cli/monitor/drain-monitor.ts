// SPDX-License-Identifier: MPL-2.0
// Monitors a node drain.

import { type Allocation, failingGroups, type Impact, routes } from '@serai/api';
import type { CommandContext } from '../command.ts';
import type { Api } from '../connection/api.ts';
import { hintIfInterrupted } from './interrupted.ts';
import { Timeline } from './timeline.ts';

interface Options {
  readonly nodeId: string;
  /** Whether allocations of system jobs stay on the node. */
  readonly ignoreSystem: boolean;
}

/** Interval at which the monitor asks what a drain is waiting for, in milliseconds. */
const waitCheckMs = 5_000;

/** Returns the preview of a node's drain, or undefined if the servers don't give one. */
const drainImpact = (
  { client }: Api,
  query: { readonly action: 'drain-waits'; readonly node: string },
  signal: AbortSignal,
): Promise<Impact | undefined> =>
  client.value(routes.overview.impact, { query, signal }).catch(() => {
    signal.throwIfAborted();
    return undefined;
  });

/** Describes the groups that a drain keeps running until another node has capacity for them. */
export function roomlessGroups(impact: Impact | undefined): string[] {
  const lines = (impact?.Allocations ?? []).flatMap(({ Namespace, JobID, Group, Why, WaitsForRoom }) =>
    WaitsForRoom
      ? `job ${JobID} (${Namespace}), group ${Group}: no other node has room (${Why}). It runs here until one has, or until the deadline or -force`
      : [],
  );
  return [...new Set(lines)];
}

/** Prints what happens to each allocation of a draining node until the drain has ended. */
export class DrainMonitor {
  readonly #api: Api;
  readonly #context: CommandContext;
  readonly #options: Options;
  readonly #timeline: Timeline;
  #seen = new Map<string, Allocation>();
  #waits: readonly string[] = [];
  #nextWaitCheckMs = 0;

  constructor(api: Api, context: CommandContext, options: Options) {
    this.#api = api;
    this.#context = context;
    this.#options = options;
    this.#timeline = new Timeline(context);
  }

  /** Resolves with the exit code. */
  async follow(): Promise<number> {
    const hint = `the drain continues. Resume with "serai node drain -monitor ${this.#options.nodeId}".`;
    return hintIfInterrupted(this.#context, hint, this.#follow());
  }

  async #follow(): Promise<number> {
    const id = JSON.stringify(this.#options.nodeId);
    let draining = true;
    let isCanceled = false;
    const watch = { route: routes.nodes.allocations, input: { ...this.#of(), query: { brief_jobs: true } } };
    const { client } = this.#api;
    const staying = await this.#timeline.follow(this.#api, watch, async (allocs) => {
      const node = draining ? await client.value(routes.nodes.get, this.#of()) : undefined;
      const hasEnded = node?.DrainStrategy === null;
      // The allocations were read before the node, so they may be from before the end of the drain.
      const live = this.#printChanges(
        (hasEnded ? await client.value(watch.route, watch.input) : allocs) ?? [],
      );
      if (hasEnded) {
        draining = false;
        isCanceled = node.LastDrain?.Status === 'canceled';
        this.#timeline.headline(`Drain ${isCanceled ? 'canceled' : 'complete'} for node ${id}`);
      }
      if (draining) await this.#printWaits();
      // Nothing will stop what a canceled drain, or one that ignores system jobs, has left running.
      return !draining && live.every(({ DesiredStatus }) => DesiredStatus === 'run')
        ? live.length
        : undefined;
    });
    this.#timeline.headline(
      staying === 0
        ? `All allocations on node ${id} have stopped`
        : `${staying} allocation(s) keep running on node ${id}`,
    );
    return isCanceled && staying !== 0 ? 1 : 0;
  }

  async #printWaits(): Promise<void> {
    const nowMs = this.#context.clock.monotonicMs();
    if (nowMs < this.#nextWaitCheckMs) return;
    this.#nextWaitCheckMs = nowMs + waitCheckMs;
    const query = { action: 'drain-waits', node: this.#options.nodeId } as const;
    const impact = await drainImpact(this.#api, query, this.#context.signal);
    const waits = [...failingGroups(impact), ...roomlessGroups(impact)];
    for (const wait of waits) if (!this.#waits.includes(wait)) this.#timeline.line(`Waiting for ${wait}`);
    this.#waits = waits;
  }

  #of(): { readonly params: { readonly id: string }; readonly signal: AbortSignal } {
    return { params: { id: this.#options.nodeId }, signal: this.#context.signal };
  }

  /** Prints changes since the last poll. Returns the allocations that have not stopped. */
  #printChanges(all: readonly Allocation[]): readonly Allocation[] {
    const allocs = all.filter((alloc) => !this.#options.ignoreSystem || !isSystem(alloc));
    for (const alloc of allocs) this.#show(alloc, this.#seen.get(alloc.ID));
    this.#seen = new Map(allocs.map((alloc) => [alloc.ID, alloc]));
    return allocs.filter(isLive);
  }

  #show(alloc: Allocation, before: Allocation | undefined): void {
    const id = JSON.stringify(alloc.ID);
    if (!before && !isLive(alloc)) return;
    const marked = (one: Allocation | undefined): boolean => one?.DesiredTransition.Migrate === true;
    if (marked(alloc) && !marked(before)) this.#timeline.line(`Alloc ${id} marked for migration`);
    if (alloc.DesiredStatus !== 'run' && (before?.DesiredStatus ?? 'run') === 'run')
      this.#timeline.line(`Alloc ${id} draining`);
    if (before && before.ClientStatus !== alloc.ClientStatus)
      this.#timeline.line(`Alloc ${id} status ${before.ClientStatus} -> ${alloc.ClientStatus}`);
  }
}

function isSystem(alloc: Allocation): boolean {
  return alloc.Job?.Type === 'system' || alloc.Job?.Type === 'sysbatch';
}

function isLive(alloc: Allocation): boolean {
  return alloc.ClientStatus === 'pending' || alloc.ClientStatus === 'running';
}
