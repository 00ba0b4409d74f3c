// SPDX-License-Identifier: MPL-2.0
// Takes the steps of a run with projects. Each starts its actions, disturbs them, ends its faults, and waits until the
// machines run what the outcomes have promised.

import * as api from '@serai/api';
import { AppError, must, type Random, seededRandom } from '#base';
import { isBeingDeleted } from '#model';
import { connectionFailure } from '#rpc';
import { type CommitListener, type OperationRow, openOperations } from '#state';
import { Faults } from '../faults.ts';
import type { Finding } from '../invariants/at-rest.ts';
import { OperationChecks } from '../invariants/operations.ts';
import { differences, needlessStops, untrueAttention } from '../invariants/settled.ts';
import { isOpen } from '../operator.ts';
import type { FaultKind } from '../options.ts';
import { short } from '../trace.ts';
import { type Actor, actionSpecs, backupsOf, rollbackTargets } from './actions.ts';
import { isUnhealthy, projectId } from './files.ts';
import { actionsBehind, isExplained, type Result } from './outcomes.ts';
import { type Action, type Disturbance, describeStep, namespaces, pick, type Step, stepOf } from './steps.ts';
import { Users } from './users.ts';
import { type Project, World, type WorldDependencies } from './world.ts';

const second = 1_000;
/** Maximum time for the machines to run what they should, once operations and faults have ended. */
const settleWithinMs = 600 * second;
/** Long enough for an outage to be due in `attention`. */
const outageMs = 70 * second;

/** An item that names the cause replaces `job-down`, and has a high severity if a whole group is down. */
const saysJobIsDown = ({ Kind, Severity }: api.AttentionItem): boolean =>
  Kind === 'job-down' ||
  (['job-unplaced', 'job-incomplete', 'task-crashing', 'check-failing'].includes(Kind) &&
    Severity === 'high');

/** Whether a result other than the intended one is acceptable. */
type Excuse = (result: Result) => boolean;

export class ProjectScenario {
  readonly world: World;
  readonly users: Users;
  readonly #seed: number;
  readonly #operations: OperationChecks;
  readonly #onCommit = new Set<() => void>();
  /** The operations that the administrator has asked to cancel. */
  readonly #canceled: string[] = [];
  /** The operations whose caller has seen them end. */
  readonly #followed = new Set<string>();
  #random: Random;

  constructor(seed: number, dependencies: WorldDependencies) {
    this.#seed = seed;
    this.#random = seededRandom(`${seed}/setup`);
    this.world = new World(dependencies);
    this.users = new Users(this.world);
    this.#operations = new OperationChecks(this.world);
  }

  readonly onCommit: CommitListener = ({ changes }) => {
    if (changes.some(({ table }) => table === 'operations')) this.#operations.look();
    if (changes.some(({ table }) => table === 'nodes'))
      for (const machine of this.world.disturbed)
        if (this.world.state.node(machine.node.ID)?.Status !== 'ready') this.world.lost.add(machine);
    for (const { ledger } of this.world.projects) ledger.write();
    for (const listener of this.#onCommit) listener();
  };

  async run(steps: readonly number[]): Promise<void> {
    const { world, users } = this;
    world.deps.clock.every(3 * second, () => this.#tick());
    await users.setUp(this.#random);
    await this.#untilCalm();
    await Promise.all(namespaces.map((namespace) => this.#prepare('up', namespace)));
    for (const number of steps) await this.#take(stepOf(this.#seed, number));
    const [own, other] = namespaces;
    await users.requireDenied(
      `the developer of ${own}`,
      must(users.developers.get(own), 'developer').SecretID,
      other,
    );
  }

  #tick(): void {
    const { hosts, projects, deps } = this.world;
    for (const host of hosts) host.checkLink();
    for (const { ledger } of projects) ledger.write();
    this.#operations.look();
    if (deps.server.server?.context.conditions.list.some(({ id }) => id === 'state-log'))
      deps.server.crash('restarted by its operator');
  }

  async #take(step: Step): Promise<void> {
    const { world, users } = this;
    const { trace, machines, clock } = world.deps;
    this.#random = seededRandom(`${this.#seed}/take/${step.number}`);
    trace.add(describeStep(step));
    for (const { model } of world.projects) model.beginStep();
    for (const { action, namespace } of step.actions) await this.#provideFor(action, namespace);
    // With every second seed, the unrelated service is unhealthy at the start of each step.
    for (const { container } of this.#seed % 2 === 0 ? world.mailers : [])
      if (container) container.isHealthy = false;
    const before = machines.flatMap(({ running }) => running);
    const earlier = this.#operations.ended.size;
    world.exitedEarlier = new Set(
      world.projects.flatMap(({ started }) => started.filter(({ exit }) => exit)),
    );
    const disturbances = step.disturbances.map((kind) => this.#disturb(kind, step));
    await Promise.all(
      step.actions.map(async (own, at) => {
        const { action, namespace } = own;
        if (at > 0) await this.#midway();
        world.count(action, await this.#act(action, namespace, (result) => isExplained(step, own, result)));
      }),
    );
    const faults = await Promise.all(disturbances);
    if (world.disturbed.size > 0 && this.#random.int(3) === 0) await clock.sleep(outageMs);
    for (const each of faults) each?.end();
    users.hangsUp = false;
    world.target.condition = 'healthy';
    // Delayed requests and writes are still under way.
    await clock.sleep(world.disturbed.size > 0 ? 20 * second : second);
    await this.#untilCalm();
    await users.hire();
    const operations = [...this.#operations.ended.values()].slice(earlier);
    for (const row of operations.filter(({ ID }) => !this.#followed.has(ID)))
      this.#judge(row, (result) => actionsBehind(step, row).some((own) => isExplained(step, own, result)));
    const repaired = new Set<string>();
    for (const project of world.projects) if (await this.#repair(project)) repaired.add(project.namespace);
    await this.#settle(() => differences(world, operations));
    const untouched = before.filter(({ namespace }) => !repaired.has(namespace));
    this.#report(needlessStops(world, { step, before: untouched, operations }));
    let items = await users.attention();
    // A heartbeat that the fault has lost may not have been repeated yet.
    if (world.disturbed.size > 0 && items.some(({ Kind }) => Kind === 'node-silent')) {
      await clock.sleep(20 * second);
      await this.#settle(() => differences(world, operations));
      items = await users.attention();
    }
    this.#report(untrueAttention(world, items));
    for (const { ID: NodeID, SchedulingEligibility } of world.state.nodes())
      if (SchedulingEligibility !== 'eligible')
        await users.admin(api.Node_UpdateDrain, { NodeID, MarkEligible: true });
    world.disturbed.clear();
    world.lost.clear();
  }

  #actor(namespace: string): Actor {
    const { world, users } = this;
    return {
      world,
      users,
      project: world.project(namespace),
      random: this.#random,
      call: users.developer(namespace),
    };
  }

  /** Takes an action, and returns its outcome. It must be the intended one, or be excused. */
  async #act(action: Action, namespace: string, excuse: Excuse = () => false): Promise<string> {
    const { trace } = this.world.deps;
    const { ended } = this.#operations;
    let result: Result = { outcome: 'no operation', error: '' };
    trace.add(`user: ${action} in ${namespace}`);
    try {
      const id = (await actionSpecs[action].start(this.#actor(namespace))).Operation?.ID ?? '';
      await this.world.until(() => id === '' || ended.has(id));
      const row = ended.get(id);
      if (row) {
        this.#followed.add(id);
        this.#judge(row, excuse);
        return row.Status;
      }
    } catch (error) {
      if (!(error instanceof AppError)) throw error;
      trace.add(`user: ${action} in ${namespace}: ${error.message}`);
      const isLost = connectionFailure(error) || ['canceled', 'timeout'].includes(error.code);
      result = { outcome: isLost ? 'no response' : 'rejected', error: error.message };
    }
    this.#requireExcuse(`${action} in ${namespace}`, result, excuse);
    return result.outcome;
  }

  #judge(row: OperationRow, excuse: Excuse): void {
    if (this.#operations.isLeftToParent(row)) return;
    if (this.#operations.isAsIntended(row) || this.#operations.hasFailedByCancel(row.ID, this.#canceled))
      return;
    this.#requireExcuse(
      `${row.Namespace} ${row.Description}`,
      { outcome: row.Status, error: row.Error },
      excuse,
    );
  }

  #requireExcuse(what: string, result: Result, excuse: Excuse): void {
    if (!excuse(result))
      this.world.deps.violation(
        'outcome',
        `nothing explains the outcome of ${what}: ${result.outcome} ${result.error}`,
      );
  }

  async #prepare(action: Action, namespace: string): Promise<void> {
    this.world.count('preparation', action);
    await this.#act(action, namespace);
    await this.#settle(() => differences(this.world, []));
  }

  async #provideFor(action: Action, namespace: string): Promise<void> {
    const { needs } = actionSpecs[action];
    const actor = this.#actor(namespace);
    const exists = actor.project.model.good && this.world.holders(namespace).length > 0;
    if (needs && !exists) await this.#prepare('up', namespace);
    if (needs === 'backup' && backupsOf(actor).length === 0) await this.#prepare('backup', namespace);
    if (needs === 'history' && (await rollbackTargets(actor)).length === 0)
      await this.#prepare('release', namespace);
    actor.project.model.beginStep();
  }

  /** Resolves soon after one of the next commits, since those are the points between which an operation can be interrupted. */
  async #midway(): Promise<void> {
    const { clock } = this.world.deps;
    const { promise, resolve } = Promise.withResolvers<void>();
    let left = 1 + this.#random.int(pick(this.#random, [8, 24]));
    const listener = (): void => void (--left === 0 && resolve());
    this.#onCommit.add(listener);
    clock.after(40 * second, resolve);
    await promise;
    this.#onCommit.delete(listener);
    await clock.sleep(this.#random.int(pick(this.#random, [1, 10, 500])));
  }

  async #disturb(kind: Disturbance, step: Step): Promise<Faults | undefined> {
    const { world, users } = this;
    if (kind !== 'caller-gone') await this.#midway();
    world.count(
      `disturbance ${kind}`,
      kind === 'caller-gone' || !this.#operations.isIdle ? 'during an operation' : 'after it',
    );
    world.deps.trace.add(`fault: ${kind}`);
    // Another fault may fail these requests, and it may be too late to cancel.
    if (kind === 'gc') await Promise.allSettled([users.admin(api.System_GarbageCollect, {})]);
    else if (kind === 'cancel') {
      const open = openOperations(world.state);
      if (open.length === 0) return undefined;
      const OperationID = pick(this.#random, open).ID;
      this.#canceled.push(OperationID);
      await Promise.allSettled([users.admin(api.Operation_Cancel, { OperationID })]);
    } else if (kind === 'caller-gone') users.hangsUp = true;
    else if (kind === 'target-hangs') world.target.condition = 'hanging';
    else if (kind === 'target-full') world.target.condition = 'full';
    else return this.#inject(kind, step);
    return undefined;
  }

  #inject(kind: FaultKind, step: Step): Faults {
    const { world } = this;
    const holders = step.actions.flatMap(({ namespace }) => world.holders(namespace));
    const hitsOne = kind === 'client' || kind === 'partition';
    const machines = hitsOne
      ? [pick(this.#random, [...world.hosts, ...holders]).machine]
      : world.deps.machines;
    // These can cost a node its heartbeat. A server that restarts, or a clock that jumps, must not.
    if (kind !== 'server' && kind !== 'clock') for (const machine of machines) world.disturbed.add(machine);
    if (kind === 'client') for (const machine of machines) world.lost.add(machine);
    const faults = new Faults(
      { seed: this.#random.int(1e9), faults: new Set() },
      { ...world.deps, machines },
    );
    faults.inject(kind);
    return faults;
  }

  /** Whether no operation is open, the server is up, and it knows which nodes are alive. */
  get #isCalm(): boolean {
    const { deps, state, hosts } = this.world;
    const ready = [...state.nodes()].filter(({ Status }) => Status === 'ready').map(({ ID }) => ID);
    const isConnected = hosts.every(
      (host) => host.checkLink() && host.machine.agent?.unsent === 0 && ready.includes(host.machine.node.ID),
    );
    return deps.server.isUp && this.#operations.isIdle && isConnected && ready.length === hosts.length;
  }

  async #untilCalm(): Promise<void> {
    await this.world.until(() => this.#isCalm);
  }

  /** Does what only a person can, once `attention` asks for it. Returns whether there was something to do. */
  async #repair(project: Project): Promise<boolean> {
    const { world } = this;
    const { namespace, model } = project;
    const isLost = world.state
      .hostVolumesOf(namespace)
      .some(({ NodeID }) => !world.hosts.some(({ machine }) => machine.node.ID === NodeID));
    if (isLost) {
      const volume = must(world.state.hostVolumesOf(namespace)[0], 'volume');
      const restore = new RegExp(`serai volume restore .*${short(volume.ID)}`);
      await this.#requireListed(
        project,
        'its disk was destroyed',
        ({ ID, Kind, Next, Command }) =>
          ID === volume.NodeID ||
          (Kind === 'volume-lost' && ID === volume.ID) ||
          (Kind === 'job-unplaced' && restore.test(`${Next} ${Command}`)),
      );
      // The refusal of a restore gives this advice.
      if (isBeingDeleted(volume)) {
        await this.users.admin(api.HostVolume_Delete, {
          Namespace: namespace,
          VolumeID: volume.ID,
          Force: true,
        });
        return true;
      }
      await this.#act('restore', namespace);
    }
    const why = project.needsRelease;
    project.needsRelease = undefined;
    if (!why) return isLost;
    // A release that has waited for its node may only begin now.
    const isStarting = (): boolean =>
      world.state
        .allocsIncludingPurged(namespace, projectId)
        .some(({ ClientStatus }) => ClientStatus === 'pending');
    await world.until(() => !isStarting(), outageMs);
    if (await world.until(() => model.matches(world.running(namespace)), outageMs)) return isLost;
    // A real node reports the failing check of such a container, which gives `check-failing`. These machines report no checks.
    const web = world.running(namespace).filter(({ group }) => group === 'web');
    const onlyFailsChecks =
      web.length > 0 && web.every(({ container }) => isUnhealthy(container?.image ?? ''));
    const hasDecided = (): boolean =>
      world.state.latestDeployment(namespace, projectId)?.Status !== 'running';
    if (onlyFailsChecks) await world.until(hasDecided, 600_000);
    const saysSo = (item: api.AttentionItem): boolean =>
      saysJobIsDown(item) || (onlyFailsChecks && item.Kind === 'deployment-failed');
    await this.#requireListed(project, why, (item) => item.Namespace === namespace && saysSo(item));
    await this.#act('release', namespace);
    return true;
  }

  async #requireListed(
    { namespace }: Project,
    why: string,
    saysSo: (item: api.AttentionItem) => boolean,
  ): Promise<void> {
    this.world.count('repair', why);
    const items = await this.users.attention();
    if (!items.some(saysSo))
      this.world.deps.violation(
        'attention',
        `${namespace} needs a person (${why}), but the list has only [${items.map(({ Kind, Severity }) => `${Kind} ${Severity}`)}]`,
      );
  }

  async #settle(findings: () => Iterable<Finding>): Promise<void> {
    const { world } = this;
    // A node reports a deletion a moment after the servers have recorded it.
    const offersDeletedVolume = ({ Status, HostVolumes }: api.Node): boolean =>
      Status === 'ready' &&
      Object.values(HostVolumes ?? {}).some(({ ID }) => ID && !world.state.hostVolume(ID));
    const isChanging = (): boolean =>
      world.state.list('hostVolumes').some(isBeingDeleted) ||
      [...world.state.nodes()].some(offersDeletedVolume) ||
      world.state.list('deployments').some(({ Status }) => isOpen(Status)) ||
      world.state
        .list('allocs')
        .some((each) => each.DesiredStatus !== 'run' && each.ClientStatus === 'running');
    const isSettled = await world.until(
      () => this.#isCalm && !isChanging() && [...findings()].length === 0,
      settleWithinMs,
    );
    this.#report(findings());
    if (!isSettled)
      world.deps.violation('settled', `the cluster has not settled in ${settleWithinMs / second} s`);
    for (const { namespace, model, ledger } of world.projects) {
      model.narrow(world.running(namespace));
      ledger.settle(world.copies(namespace)[0] ?? []);
    }
  }

  #report(findings: Iterable<Finding>): void {
    for (const { rule, detail } of findings) this.world.deps.violation(rule, detail);
  }
}
