// SPDX-License-Identifier: MPL-2.0
// Ends the connections of a node's allocations to instances that are gone. It compares the kernel's flows with the current
// view, so it needs no memory of what happened while the agent was down.

import { ipv4Number, rangeLayout } from '#model';
import type { Flow, HostFlows } from '../firewall/flows.ts';
import type { NamePlan } from './policy.ts';

/** Where the flows of a node's allocations may lead. */
export interface FlowPlan extends Pick<NamePlan, 'services' | 'superseded'> {
  readonly range: string;
  /** The network namespace of each of the node's allocations, by its address. */
  readonly callers: ReadonlyMap<string, string>;
  /** The addresses in the view. Undefined until the servers have confirmed it, since it may lack newer instances. */
  readonly known: ReadonlySet<string> | undefined;
  /** The addresses of stale instances whose machine does not respond. */
  readonly dead: ReadonlySet<string>;
  /** The addresses of all stale instances. They keep their UDP sessions, so that an agent's restart moves none. */
  readonly stale: ReadonlySet<string>;
  /** `<caller> <instance>` for the pairs whose new flows come from the node's address. */
  readonly vouched: ReadonlySet<string>;
}

/** Returns the flows whose sockets must be aborted, and those whose translation must be forgotten. Pure. */
export function flowsToEnd(flows: readonly Flow[], plan: FlowPlan): { abort: Flow[]; forget: Flow[] } {
  const { callers, known, dead, stale, vouched, services, superseded } = plan;
  const { first } = rangeLayout(plan.range).services;
  const ended = { abort: [] as Flow[], forget: [] as Flow[] };
  for (const flow of flows) {
    const { protocol, source, destination, target, isReplied } = flow;
    if (!callers.has(source)) continue;
    const isByName = ipv4Number(destination) >= first;
    const isGone =
      dead.has(target) || known?.has(target) === false || superseded.has(`${destination} ${target}`);
    // Aborting a UDP socket would disconnect it for good. Its next datagram goes to another backend instead.
    const isUsed = stale.has(target) || services.get(destination)?.includes(target);
    const isEnded = isGone || (protocol === 'udp' && !isUsed);
    // A sender that began before its node vouched for it would stay rejected.
    const isRejected = protocol === 'udp' && !isReplied && vouched.has(`${source} ${target}`);
    if ((isEnded && isByName) || isRejected) ended.forget.push(flow);
    // A pending connect to a name goes on with another backend.
    if (isEnded && protocol === 'tcp' && isReplied) ended.abort.push(flow);
  }
  return ended;
}

/** Whether a plan may end a flow that the previous one allowed. */
function isStricter(before: FlowPlan, after: FlowPlan): boolean {
  return (
    (after.known !== undefined && !before.known?.isSubsetOf(after.known)) ||
    !after.dead.isSubsetOf(before.dead) ||
    !before.stale.isSubsetOf(after.stale) ||
    !after.vouched.isSubsetOf(before.vouched) ||
    !after.superseded.isSubsetOf(before.superseded) ||
    [...before.services].some(
      ([name, backends]) => !new Set(backends).isSubsetOf(new Set(after.services.get(name))),
    )
  );
}

/** Applies flow plans to a host. It lists the flows only when a plan has taken something away. */
export class FlowSweeper {
  readonly #flows: HostFlows;
  #swept: FlowPlan | undefined;

  constructor(flows: HostFlows) {
    this.#flows = flows;
  }

  /** Call it once the rules for the plan are in place, so that no new flow takes the old way. */
  async sweep(plan: FlowPlan): Promise<void> {
    const isDue = plan.callers.size > 0 && (!this.#swept || isStricter(this.#swept, plan));
    const flows = isDue ? await this.#flows.list(plan.range) : [];
    this.#swept = flows && plan;
    const { abort, forget } = flowsToEnd(flows ?? [], plan);
    // First, so that the resets still reach an instance that runs.
    for (const [source, own] of Map.groupBy(abort, (flow) => flow.source))
      await this.#flows.abort(plan.callers.get(source) ?? '', own);
    await this.#flows.resetTranslations(forget);
  }
}
