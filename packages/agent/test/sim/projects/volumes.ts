// SPDX-License-Identifier: MPL-2.0
// The volumes on a machine's disk, and the leader's orders for them, as `BackupOrder` specifies those. Each change on
// the disk is atomic, but the agent can die between it and its response.

import { text } from 'node:stream/consumers';
import type { BackupOrderResult, Node, OrderedVolume } from '@serai/api';
import { AppError } from '#base';
import { allocVolumeUses } from '#model';
import { payloadsOf, repositoryOf, type Session } from '../../../src/client/backup/session.ts';
import type { Agent } from '../machine.ts';
import type { Target } from './target.ts';

/** A directory with the numbered rows of a database. */
export type Rows = number[];
type Result = Partial<BackupOrderResult>;

interface Stage {
  state: 'partial' | 'ahead' | 'staged' | 'committed';
  rows: Rows;
  hasCreated: boolean;
}

export class Volumes {
  /** By name. */
  readonly live = new Map<string, { readonly id: string; readonly rows: Rows }>();
  /** What restores and moves have set aside, by ID. */
  readonly kept = new Map<string, Rows>();
  readonly #stages = new Map<string, Stage>();
  /** The latest order for each stage. */
  readonly #turns = new Map<string, Session>();
  readonly #target: Target;
  readonly #onChange: (offered: Node['HostVolumes']) => void;

  constructor(target: Target, onChange: (offered: Node['HostVolumes']) => void) {
    this.#target = target;
    this.#onChange = onChange;
  }

  put({ ID, Name }: Pick<OrderedVolume, 'ID' | 'Name'>, rows?: Rows) {
    const known = this.live.get(Name);
    if (known && known.id !== ID)
      throw new AppError('conflict', `the node already has a volume named "${Name}"`);
    this.live.set(Name, { id: ID, rows: rows ?? known?.rows ?? [] });
    this.#offer();
    return { HostPath: `/volumes/${ID}`, CapacityBytes: 0 };
  }

  delete(id: string): void {
    for (const [name, volume] of this.live) if (volume.id === id) this.live.delete(name);
    this.#offer();
  }

  async carryOut(session: Session, agent: Agent): Promise<Result> {
    const { order, volume, signal } = session;
    const { Action, StageID, CopyID } = order;
    if (['stage', 'commit', 'unstage', 'abandon'].includes(Action)) {
      this.#turns.get(StageID)?.cancel(new AppError('canceled', 'a later order took over the stage'));
      this.#turns.set(StageID, session);
    }
    const orders: Record<string, () => Result | Promise<Result | undefined> | undefined> = {
      backup: () => this.#backUp(session, agent),
      copy: () => this.#copy(session, agent),
      stage: () => this.#stage(session, agent),
      commit: () => this.#commit(session, agent),
      unstage: () => this.#unstage(session, agent),
      abandon: () => this.#unstage(session, agent),
      retire: () => void this.#retire(session, agent),
      discard: () => void this.kept.delete(CopyID),
      status: () => ({}),
      measure: () => ({}),
      rehearse: () => ({}),
    };
    const run = orders[Action];
    if (!run) throw new TypeError(`the simulation lacks the order ${Action}`);
    const result = await run();
    agent.machine.deps.trace.add(`${agent.machine.name} did ${Action} of ${volume.Name}`);
    await agent.clock.sleep(agent.random.int(400), signal);
    const KeptPath = this.kept.has(CopyID) ? `/kept/${CopyID}` : '';
    return { ...result, VolumeID: volume.ID, KeptPath, Stage: this.#stages.get(StageID)?.state ?? '' };
  }

  #offer(): void {
    const entries = [...this.live].map(([Name, { id }]) => [
      Name,
      { ID: id, Name, Path: `/volumes/${id}`, ReadOnly: false },
    ]);
    this.#onChange(Object.fromEntries(entries));
  }

  #find({ ID }: OrderedVolume): Rows | undefined {
    return this.live.values().find(({ id }) => id === ID)?.rows;
  }

  async #backUp({ order, volume, signal }: Session, { clock }: Agent): Promise<Result> {
    const rows = this.#find(volume);
    if (!rows) return { Missing: true };
    const { id, bytes } = await this.#target.add(
      repositoryOf(order, volume),
      { tags: [], rows },
      { clock, signal },
    );
    return { Backup: id, Bytes: bytes, Mode: order.Mode };
  }

  async #copy({ order, volume, send }: Session, agent: Agent): Promise<undefined> {
    const rows = order.CopyID === '' ? this.#find(volume) : this.kept.get(order.CopyID);
    if (!rows) throw new AppError('not-found', 'the node does not have the data');
    if (order.Pass !== 'ahead' && order.CopyID === '') requireUnused(volume, agent);
    await send({ Payload: Buffer.from([order.Pass, ...rows].join()) });
  }

  async #stage(session: Session, { clock }: Agent): Promise<undefined> {
    const { order, volume, signal } = session;
    if (this.#stages.get(order.StageID)?.state === 'committed')
      throw new AppError('conflict', 'the stage is already committed');
    const stage: Stage = { state: 'partial', rows: [], hasCreated: false };
    this.#stages.set(order.StageID, stage);
    let isAhead = false;
    if (order.Backup === '') {
      const [pass, ...rows] = (await text(payloadsOf(session))).split(',');
      isAhead = pass === 'ahead';
      stage.rows = rows.map(Number);
    } else if (order.Backup !== 'empty') {
      const { snapshots } = await this.#target.open(repositoryOf(order, volume), { clock, signal });
      const found = snapshots.find(({ id }) => id === order.Backup);
      if (!found) throw new AppError('not-found', `the repository has no snapshot ${order.Backup}`);
      stage.rows = [...found.rows];
    }
    await clock.sleep(100, signal);
    stage.state = isAhead ? 'ahead' : 'staged';
  }

  #commit({ order, volume }: Session, agent: Agent): Result {
    const stage = this.#stages.get(order.StageID);
    if (stage?.state === 'committed') return this.put(volume);
    if (stage?.state !== 'staged')
      throw new AppError('not-found', 'the node has no complete stage to commit');
    requireUnused(volume, agent);
    const old = this.#find(volume);
    const result = this.put(volume, stage.rows);
    if (old) this.kept.set(order.CopyID, old);
    stage.hasCreated = !old;
    stage.state = 'committed';
    return result;
  }

  #unstage(session: Session, agent: Agent): undefined {
    const { Action, StageID } = session.order;
    const stage = this.#stages.get(StageID);
    if (stage?.state === 'committed') {
      if (Action !== 'abandon' || !stage.hasCreated) return;
      this.#retire(session, agent);
    }
    this.#stages.delete(StageID);
  }

  #retire({ order, volume }: Session, agent: Agent): void {
    requireUnused(volume, agent);
    const rows = this.#find(volume);
    if (!rows) return;
    this.kept.set(order.CopyID, rows);
    this.delete(volume.ID);
  }
}

function requireUnused({ Name }: OrderedVolume, { allocs }: Agent): void {
  for (const { isOver, alloc } of allocs.values())
    if (!isOver && allocVolumeUses(alloc).some(({ name }) => name === Name))
      throw new AppError('conflict', `allocation ${alloc.ID.slice(0, 8)} still uses the volume`);
}
