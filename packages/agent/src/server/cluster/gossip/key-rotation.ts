// SPDX-License-Identifier: MPL-2.0
// Automatic rotation of the gossip encryption key.

import { AppError, Secret } from '#base';
import { GossipKey } from '#gossip';
import { gossipRotation, recordGossipRotation, recordNewGossipKey } from '#state';
import type { CoreContext } from '../../core/context.ts';
import type { ClusterContext } from '../context.ts';
import type { ServerGossip } from '../gossip-view.ts';
import { gossipKeyId, nextRotationStep } from './rotation.ts';

type Context = CoreContext & Pick<ClusterContext, 'gossip'>;

/** Maximum number of gossip key rotation steps per run. The next run continues. */
const maxSteps = 24;

/** Rotates the gossip encryption key once it reaches the configured age. Runs on the leader. */
export class GossipKeyRotator {
  readonly #context: Context;
  readonly #replace: (signal: AbortSignal) => Promise<number>;
  #running = false;
  /** The primary key at the previous run. */
  #seen: { readonly key: string | undefined; readonly atNs: number };

  /** `replace` gives all servers a new key over mTLS, and throws `unsupported` if the pool doesn't allow that. */
  constructor(context: Context, replace: (signal: AbortSignal) => Promise<number>) {
    this.#context = context;
    this.#replace = replace;
    this.#seen = this.#primaryKey();
  }

  #primaryKey(): { readonly key: string | undefined; readonly atNs: number } {
    const [key] = this.#context.gossip?.keys() ?? [];
    return { key: key && gossipKeyId(key.reveal()), atNs: this.#context.clock.nowNs() };
  }

  /** `keyring use` changes the key through gossip, which the state does not see. */
  async #recordManualChange(): Promise<void> {
    const before = this.#seen;
    this.#seen = this.#primaryKey();
    const row = gossipRotation(this.#context.store.snapshot());
    const isRecorded = row && (row.DoneTime === 0 || row.DoneTime >= before.atNs);
    if (before.key !== this.#seen.key && !isRecorded) await recordNewKey(this.#context);
  }

  /** Takes the steps that are possible now. If rotation is disabled, it only keeps the key's age current. */
  async run(signal: AbortSignal): Promise<void> {
    const { options, gossip } = this.#context;
    await this.#recordManualChange();
    const afterMs = options.gossipKeyRotationMs ?? 0;
    if (afterMs === 0 || !gossip || this.#running) return;
    this.#running = true;
    try {
      for (let step = 0; step < maxSteps && !signal.aborted; step++)
        if (!(await takeStep(this.#context, gossip, { afterMs, replace: () => this.#replace(signal) })))
          return;
    } finally {
      this.#running = false;
    }
  }
}

/** Returns false when there is nothing more to do for now. */
async function takeStep(
  context: Context,
  gossip: ServerGossip,
  { afterMs, replace }: { readonly afterMs: number; readonly replace: () => Promise<number> },
): Promise<boolean> {
  const { store, clock, log, random } = context;
  const row = gossipRotation(store.snapshot());
  const nowNs = clock.nowNs();
  if (!row) {
    // The key's age is unknown, so count it from now.
    await recordNewKey(context);
    return false;
  }
  const afterNs = afterMs * 1e6;
  if (row.DoneTime !== 0 && nowNs - row.DoneTime < afterNs) return false;
  const rings = await gossip.changeKeys('list');
  const someAway = gossip.membership.members().some(({ status }) => status === 'failed');
  const next = nextRotationStep(row, rings, { nowNs, afterNs, someAway });
  if (next.kind === 'wait') return false;
  if (next.kind === 'change') await change(gossip, next.operation, new Secret(next.key));
  if (next.kind === 'begin') {
    try {
      const members = await replace();
      await recordNewKey(context);
      log.info('all members use the new gossip key', { members });
      return false;
    } catch (error) {
      const { code, message } = AppError.from(error);
      if (code !== 'unsupported') throw error;
      log.warn('the new gossip key is sent under the old one instead of over mTLS', { reason: message });
    }
    const key = GossipKey.generate(random).text;
    const OldKeyIDs = [...rings.keys.keys()].map(gossipKeyId);
    // Record the key before distributing it, so that the next leader can continue.
    await record(context, { KeyID: gossipKeyId(key.reveal()), OldKeyIDs, StartTime: nowNs, DoneTime: 0 });
    log.info('rotating the gossip key', { members: rings.members });
    await change(gossip, 'install', key);
  }
  if (next.kind === 'done') {
    await record(context, { ...row, DoneTime: nowNs });
    log.info('all members use the new gossip key', { members: rings.members });
  }
  return true;
}

async function recordNewKey({ writes, clock }: Context): Promise<void> {
  const nowNs = clock.nowNs();
  await writes.write('gossip key rotation', (tx) => recordNewGossipKey(tx, nowNs));
}

type NewRotation = Parameters<typeof recordGossipRotation>[1];

async function record({ writes }: Context, rotation: NewRotation): Promise<void> {
  await writes.write('gossip key rotation', (tx) => recordGossipRotation(tx, rotation));
}

/** @throws AppError unless all members succeeded. The next run retries. */
async function change(
  gossip: ServerGossip,
  operation: 'install' | 'use' | 'remove',
  key: Secret,
): Promise<void> {
  const report = await gossip.changeKeys(operation, key);
  if (report.answered === report.members && report.problems.size === 0) return;
  const reasons = [...report.problems].map(([name, reason]) => `${name}: ${reason}`);
  throw new AppError(
    'unavailable',
    `"${operation}" succeeded on ${report.answered - reasons.length} of ${report.members} members${reasons.length > 0 ? ` (${reasons.join('; ')})` : ''}: will retry`,
  );
}
