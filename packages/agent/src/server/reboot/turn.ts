// SPDX-License-Identifier: MPL-2.0
// One machine's turn in a reboot. Each phase is stored before its effect, and can be repeated.

import { formatDuration, Machine_RebootAgent, millisecond, type Node, zeroTime } from '@serai/api';
import { AppError, must, poll } from '#base';
import { bootIdAttribute, findTaskGroup, isClientTerminal, reportedHealth } from '#model';
import { type OperationRow, openOperations, type StateReader, type Tx, updateOperation } from '#state';
import { serverHealth } from '../cluster/server-health.ts';
import { hasRebootDrain, type MachineRef, type RebootTurn, rebootDrainMessage } from '../core/reboot-turn.ts';
import type { Stamp } from '../core/stamp.ts';
import { changeDrain } from '../drain/endpoints.ts';
import { isRemoved } from '../machines/machine.ts';
import type { OperationRun } from '../operations/kind.ts';
import { mention } from '../operations/start.ts';
import type { RebootContext } from './context.ts';
import { assessReboot, interruptionWarnings } from './plan.ts';
import { agentOf, machineStatus } from './status.ts';
import { boundProjects, groupName, type ServingGroup, servingAllocs } from './workloads.ts';

/** Milliseconds for which a reboot waits for each machine's drain, its return, and its services. Then it fails. */
export const rebootWaitTimeoutMs = 20 * 60_000;
/** Milliseconds between a reboot's checks of what it waits for. */
export const rebootPollMs = 2_000;
/** Milliseconds that load balancers get to notice a returned ingress before the next one leaves. */
const balancerDelayMs = 15_000;

/** The arguments of a reboot. */
export interface RebootArgs {
  readonly Machines: readonly MachineRef[];
  /** The names of what was announced as down. Nothing else may be. */
  readonly Outages: readonly string[];
}

interface Turn extends RebootTurn {
  readonly Groups: readonly ServingGroup[];
  /** If the node was ineligible, its last drain, which decides whether its ingress takes traffic. */
  readonly Cordon: Pick<Node, 'LastDrain'> | null;
  /** By allocation ID, when its tasks had started. The state shows them as running until the node reports again. */
  readonly Starts?: Readonly<Record<string, string>>;
  /** The state index of the routes that its ingress served before the reboot, or 0. */
  readonly RoutesIndex?: number;
}

/** How far a reboot is. */
export interface RebootData {
  readonly Turn: Turn | null;
  /** The IDs of the machines that have booted again, or were removed. */
  readonly Rebooted: readonly string[];
  /** The names of the groups that its drains have moved. */
  readonly Moved: readonly string[];
}

/** A reboot as its steps see it. */
export type RebootRun = OperationRun<RebootContext, RebootArgs, RebootData>;

/** Whether a machine of a reboot has been removed from the cluster meanwhile. */
export const isGone = ({ context }: RebootRun, { ID, ServerID }: MachineRef): boolean =>
  isRemoved(context, ServerID || ID);

/** Waits until `check` returns '' instead of what is still wrong. @throws AppError `timeout`, or `not-found` */
async function untilClear(run: RebootRun, machine: MachineRef, check: () => Promise<string>): Promise<void> {
  const { clock } = run.context;
  const { Name } = machine;
  const endMs = clock.monotonicMs() + rebootWaitTimeoutMs;
  let problem = await check();
  while (problem) {
    if (isGone(run, machine)) throw new AppError('not-found', `${Name} was removed`);
    if (clock.monotonicMs() >= endMs)
      throw new AppError(
        'timeout',
        `gave up on ${Name} after ${formatDuration(rebootWaitTimeoutMs * millisecond)}: ${problem}`,
      );
    problem = await run.waitFor(`${Name}: ${problem}`, clock.sleep(rebootPollMs, run.signal).then(check));
  }
}

/** @throws AppError `denied` if the token that started the reboot is no longer a valid management token */
function requireStarter({ context, stored }: RebootRun): void {
  const { Starter, StartedBy } = stored();
  if (!context.authorizer.byReference(must(Starter, 'starter of the reboot')).acl.management)
    throw new AppError('denied', `${StartedBy} is no longer a management token`);
}

/** Returns a check that names one of the operations that are running now. Later ones could hold a reboot up forever. */
function watchOtherOperations({ context, id }: RebootRun): () => string {
  const running = () =>
    openOperations(context.store.snapshot()).filter(
      ({ ID, Status, Needs }) => ID !== id && Status !== 'queued' && !Needs,
    );
  const ids = new Set(running().map(({ ID }) => ID));
  return () => unfinished(running().find(({ ID }) => ids.has(ID)));
}

const unfinished = (row: OperationRow | undefined): string =>
  row ? `${mention(row, '')} has not ended` : '';

const operationOn = (state: StateReader, locks: readonly string[]): OperationRow | undefined =>
  openOperations(state).find(({ Locks }) => Locks.some((lock) => locks.includes(lock)));

/** Returns why a machine must not reboot now, which includes an outage that was not announced, or ''. */
function obstacleOf(
  { Outages }: RebootArgs,
  { obstacle, outages }: Awaited<ReturnType<typeof assessReboot>>,
): string {
  const [name, why] = [...outages].find(([each]) => !Outages.includes(each)) ?? [];
  return obstacle || (name ? `${name} would now be down too, because ${why}` : '');
}

/** Begins a machine's turn and its drain, once the cluster can spare it. */
export async function beginTurn(run: RebootRun, machine: MachineRef): Promise<void> {
  const { context, args, signal } = run;
  const otherOperation = watchOtherOperations(run);
  await untilClear(run, machine, async () => otherOperation());

  await untilClear(run, machine, async () => {
    requireStarter(run);
    const status = await machineStatus(context, machine, signal);
    const effects = await assessReboot(context, status, signal);
    const state = context.store.snapshot();
    const Holds = boundProjects(state, machine.NodeID, effects);
    const obstacle = unfinished(operationOn(state, Holds)) || obstacleOf(args, effects);
    if (obstacle) return obstacle;

    await run.warn(...interruptionWarnings(machine, effects));
    const turn = { ...machine, BootID: status.BootID, Staying: effects.staying, Groups: effects.groups };
    const moved = effects.groups.filter(({ Moves }) => Moves).map(groupName);
    await run.save((tx, stamp) => {
      updateOperation(tx, run.id, { Holds });
      return {
        Turn: { ...turn, Phase: 'drain', Cordon: startDrain(tx, machine, stamp) },
        Moved: [...new Set([...(run.stored().Data.Moved ?? []), ...moved])],
      };
    });
    return '';
  });
}

/** The drain has no deadline, so it never forces. */
function startDrain(tx: Tx, { NodeID }: MachineRef, stamp: Stamp): Turn['Cordon'] {
  const node = tx.node(NodeID);
  if (!node) return null;
  const DrainStrategy = { Deadline: 0, IgnoreSystemJobs: true, ForceDeadline: zeroTime, StartedAt: zeroTime };
  changeDrain(
    tx,
    { NodeID, DrainStrategy, MarkEligible: false, Meta: { message: rebootDrainMessage } },
    stamp,
  );
  return node.SchedulingEligibility === 'eligible' ? null : { LastDrain: node.LastDrain };
}

/** Ends a turn's drain, and gives the node its former eligibility, unless an operator has drained it meanwhile. */
export function restoreNode(tx: Tx, { NodeID, Cordon }: Turn, stamp: Stamp): void {
  const node = tx.node(NodeID);
  if (!node || !hasRebootDrain(node)) return;
  changeDrain(tx, { NodeID, DrainStrategy: null, MarkEligible: !Cordon, Meta: null }, stamp);
  if (Cordon) tx.put('nodes', { ...must(tx.node(NodeID), 'node'), ...Cordon });
}

const startTimes = (state: StateReader, allocId: string): string =>
  Object.values(state.alloc(allocId)?.TaskStates ?? {})
    .map(({ StartedAt }) => StartedAt)
    .sort()
    .join();

async function drain(run: RebootRun, turn: Turn): Promise<void> {
  const { context, signal } = run;
  if (turn.NodeID) await run.log(`Draining ${turn.Name}`);

  // A release of a project that needs this node goes first. It may be the fix that the drain waits for.
  let release: OperationRow | undefined;
  const until = (check: () => Promise<string>): Promise<void> =>
    untilClear(run, turn, async () => {
      release ??= operationOn(context.store.snapshot(), run.stored().Holds ?? []);
      return release ? '' : await check();
    });
  await until(async () => drainProblem(context.store.snapshot(), turn));

  // The cluster may have changed during the drain.
  const otherOperation = watchOtherOperations(run);
  await until(
    async () =>
      otherOperation() ||
      obstacleOf(run.args, await assessReboot(context, await machineStatus(context, turn, signal), signal)) ||
      drainProblem(context.store.snapshot(), turn),
  );
  if (release) return await giveWay(run, turn, release);

  requireStarter(run);
  const RoutesIndex = context.ingressNodes.get(turn.NodeID)?.routesIndex ?? 0;
  await run.save((tx) => {
    const Starts = Object.fromEntries(turn.Staying.map((id) => [id, startTimes(tx, id)]));
    return { Turn: { ...turn, Phase: 'reboot', Starts, RoutesIndex } };
  });
}

/** Ends a turn before its reboot. The machine gets another. */
async function giveWay(run: RebootRun, turn: Turn, other: OperationRow): Promise<void> {
  await run.log(`${turn.Name} takes tasks again until ${mention(other, '')} has ended`);
  await run.save((tx, stamp) => {
    restoreNode(tx, turn, stamp);
    updateOperation(tx, run.id, { Holds: [] });
    return { Turn: null };
  });
}

function drainProblem(state: StateReader, turn: Turn): string {
  const node = state.node(turn.NodeID);
  if (!node) return '';
  if (
    !hasRebootDrain(node) ||
    node.SchedulingEligibility === 'eligible' ||
    node.LastDrain?.Status === 'canceled'
  )
    throw new AppError('conflict', `someone has changed the drain of ${turn.Name}`);

  const leaving = state
    .allocsByNode(node.ID)
    .find((each) => !isClientTerminal(each) && !turn.Staying.includes(each.ID));
  if (node.DrainStrategy) return leaving ? `${groupName(leaving)} has not moved yet` : 'it is being drained';
  return servingProblem(
    state,
    turn,
    turn.Groups.filter(({ Moves }) => Moves),
  );
}

async function reboot(run: RebootRun, turn: Turn): Promise<void> {
  const { context, signal } = run;
  const { ID, Name, BootID } = turn;
  await run.log(`Rebooting ${Name}`);

  let isAccepted = false;
  await untilClear(run, turn, async () => {
    const status = await machineStatus(context, turn, signal);
    if (status.BootID !== BootID)
      return hasReturned(context, turn, status.BootID) ? '' : 'it has not come back';
    const error = isAccepted ? '' : await requestReboot(run, turn);
    isAccepted = error === '';
    return error || 'it has not shut down';
  });

  await run.save((tx, stamp) => {
    restoreNode(tx, turn, stamp);
    updateOperation(tx, run.id, { Holds: [] });
    return { Turn: { ...turn, Phase: 'recover' }, Rebooted: [...(run.stored().Data.Rebooted ?? []), ID] };
  });
}

/** Whether a machine runs in a new boot, and its node has registered in that boot. */
function hasReturned({ store }: RebootContext, { NodeID, BootID }: Turn, currentBootId: string): boolean {
  if (currentBootId === '' || currentBootId === BootID) return false;
  const node = store.snapshot().node(NodeID);
  return !node || (node.Status === 'ready' && node.Attributes?.[bootIdAttribute] === currentBootId);
}

/** Returns the error of a request that may not have arrived, or ''. @throws AppError if the agent refuses */
async function requestReboot(run: RebootRun, turn: Turn): Promise<string> {
  const { Name, BootID } = turn;
  const reply = await run.call(Machine_RebootAgent, { ...agentOf(turn), Name, BootID }).catch(AppError.from);
  if (reply instanceof AppError) return reply.message;
  if (reply.Refusal) throw new AppError('unavailable', `${Name} did not reboot: ${reply.Refusal}`);
  return '';
}

/** After a cancellation, waits for a machine that is rebooting, so that its services aren't moved. Another one ends the wait. */
export async function awaitCanceledReboot(run: RebootRun, turn: Turn): Promise<void> {
  const { context, signal } = run;
  await run.log(`${turn.Name} is rebooting, so the cancellation waits for it. Cancel again to stop waiting`);

  const returned = poll(
    { clock: context.clock, signal },
    { everyMs: rebootPollMs, forMs: rebootWaitTimeoutMs },
    async () =>
      run.stored().IsUndoCanceled ||
      isGone(run, turn) ||
      hasReturned(context, turn, (await machineStatus(context, turn, signal)).BootID),
  );
  await run.waitFor(`${turn.Name} to come back`, returned);
}

async function recover(run: RebootRun, turn: Turn): Promise<void> {
  const { context, args, signal } = run;
  await untilClear(run, turn, async () => {
    const servers = turn.ServerID ? (await serverHealth(context, signal)).Servers : [];
    if (servers?.some(({ ID, Healthy }) => ID === turn.ServerID && !Healthy))
      return 'its server is not healthy';
    const routesIndex = context.ingressNodes.get(turn.NodeID)?.routesIndex ?? 0;
    if (turn.RoutesIndex && routesIndex <= turn.RoutesIndex) return 'its ingress is not serving';
    return servingProblem(context.store.snapshot(), turn, turn.Groups);
  });

  const isLast = run.stored().Data.Rebooted?.length === args.Machines.length;
  if (turn.RoutesIndex && !isLast)
    await run.waitFor(`load balancers to notice ${turn.Name}`, context.clock.sleep(balancerDelayMs, signal));
  await run.log(`${turn.Name} is back`);
  await run.save(() => ({ Turn: null }));
}

/** Names a group that serves with fewer instances than before the turn, unless its job now wants fewer. */
function servingProblem(
  state: StateReader,
  { NodeID, Starts = {} }: Turn,
  groups: readonly ServingGroup[],
): string {
  for (const each of groups) {
    const job = state.job(each.Namespace, each.JobID);
    const group = findTaskGroup(job, each.TaskGroup);
    if (!job || job.Stop || !group) continue;
    const wanted = job.Type === 'system' ? 1 : Math.min(each.Serving, group.Count);
    const serving = servingAllocs(state, each).filter(({ ID }) => Starts[ID] !== startTimes(state, ID));
    // A system job counts on this node alone. A service's new instance counts once it has passed its `min_healthy_time`.
    const { length } = serving.filter((alloc) =>
      job.Type === 'system' ? alloc.NodeID === NodeID : reportedHealth(alloc) !== undefined,
    );
    if (length < wanted) return `${length} of ${wanted} instances of ${groupName(each)} are healthy`;
  }
  return '';
}

/** Ends the turn of a machine that was removed, or skips it. */
export async function skipRemoved(run: RebootRun, { ID, Name }: MachineRef): Promise<void> {
  await run.warn(`${Name} was removed from the cluster, so its turn has ended`);
  await run.save((tx) => {
    updateOperation(tx, run.id, { Holds: [] });
    return { Turn: null, Rebooted: [...new Set([...(run.stored().Data.Rebooted ?? []), ID])] };
  });
}

/** Carries out the stored phase of a turn, and stores the next. */
export const advanceTurn = (run: RebootRun, turn: Turn): Promise<void> =>
  ({ drain, reboot, recover })[turn.Phase](run, turn);
