// SPDX-License-Identifier: MPL-2.0
// The server's root keyring. Root keys are stored in the state, wrapped by a sealing key that is stored outside it.

import { AppError, SerialQueue } from '#base';
import {
  adoptedRootKey,
  KeyRing,
  type KeyWrapper,
  makeRootKey,
  packRootKey,
  publicKeysOf,
  type RootKey,
  type Sealer,
  type SealingKeySource,
  type SealingKeys,
  sealingKeySource,
  unpackRootKey,
} from '#secrets';
import {
  activateRootKey,
  activeRootKey,
  bootstrapRootKey,
  deleteRootKey,
  endRekeying,
  mayHaveSignedFor,
  type NewRootKey,
  type RootKeyRow,
  type RowChange,
  rewrapRootKey,
  rootKeys,
  rotateRootKey,
} from '#state';
import type { KeyringDependencies, KeyringOptions } from './options.ts';
import {
  applyResealed,
  hasLegacySealedFields,
  hasSealedFields,
  isKeyInUse,
  resealFields,
} from './sealed-fields.ts';

/** Maximum number of fields re-encrypted in one write. */
const fieldsPerWrite = 100;
/** Maximum time that a new root key is published before it starts signing, in milliseconds. */
const maxPublishAheadMs = 86_400_000;
/** A new root key is prepublished for the rotation interval divided by this number. */
const publishAheadFraction = 10;

/** Returns the associated data for wrapping a root key. */
export const rootKeyPurpose = (id: string): string => `root key ${id}`;
const oldPrefix = 'serai-sealed-1.';

/**
 * A server's keyring: creates, loads and rotates the root keys, and encrypts the secrets in the cluster state with
 * them.
 */
export class Keyring implements Sealer {
  readonly options: KeyringOptions;
  readonly #dependencies: KeyringDependencies;
  readonly #source: SealingKeySource;
  #wrapping: SealingKeys | undefined;
  #ring: KeyRing | undefined;
  /** Serializes reloads of the ring. */
  #loading: Promise<void> = Promise.resolve();
  #tidying: Promise<void> = Promise.resolve();
  readonly #changing = new SerialQueue();
  #unsubscribe = (): void => {};

  constructor(options: KeyringOptions, dependencies: KeyringDependencies) {
    this.options = options;
    this.#dependencies = dependencies;
    this.#source = sealingKeySource(options.wrapping, dependencies);
  }

  /** Loads or creates the root keys. The state must be loaded and writable. */
  async start(): Promise<void> {
    const { store } = this.#dependencies;
    await this.#load();
    this.#unsubscribe = store.onCommit(({ changes, reset }) => this.#onCommit(changes, reset));
  }

  /** Re-encrypts the secrets that were encrypted with the sealing key itself, before there were root keys. */
  async resealWithRootKey(): Promise<void> {
    await this.settled();
    if (hasLegacySealedFields(this.#dependencies.store.snapshot())) await this.#resealAll();
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
    await this.#loading;
    await this.#tidying;
  }

  get ring(): KeyRing {
    if (!this.#ring) throw new AppError('unavailable', 'keyring has not been initialized yet');
    return this.#ring;
  }

  seal(plain: string, purpose: string): string {
    return this.ring.seal(plain, purpose);
  }

  open(sealed: string, purpose: string): string {
    return this.ring.open(sealed, purpose);
  }

  /** Resolves once the keyring has loaded the latest state. */
  settled(): Promise<void> {
    return this.#loading;
  }

  /** Returns the sealing keys for a joining server, or undefined if Vault holds them. */
  exportKeys(): string | undefined {
    return this.#wrapping?.exportKeys();
  }

  /** Returns all root keys by ID, wrapped with another key than the sealing key. */
  async exportRootKeys(wrapper: KeyWrapper): Promise<Record<string, string>> {
    await this.settled();
    const { ring } = this;
    const wrapped: Record<string, string> = {};
    for (const key of ring.ids.flatMap((id) => ring.get(id) ?? []))
      wrapped[key.id] = await wrapper.wrap(packRootKey(key), rootKeyPurpose(key.id));
    return wrapped;
  }

  /** Checks that this server can decrypt the root keys of another state. @throws AppError `invalid` with the fix */
  async check(rows: readonly RootKeyRow[]): Promise<void> {
    const wrapping = await this.#source.open({ mayMake: false });
    for (const row of rows) await this.#unwrap(row, wrapping);
  }

  /** Creates a root key that is active now or at `publishNs`. With `full`, existing data is re-encrypted. */
  async rotate(how: { readonly full: boolean; readonly publishNs?: number }): Promise<RootKeyRow> {
    const { writes, clock, log, metrics } = this.#dependencies;
    await this.#applySealingKey();
    const made = await this.#newKey(how.publishNs ?? 0);
    const nowNs = clock.nowNs();
    const { result } = await writes.write('rotate root key', (tx) =>
      rotateRootKey(tx, made, { full: how.full, nowNs }),
    );
    metrics.incr('nomad.nomad.keyring.rotated');
    log.info('root key rotated', { key_id: result.KeyID, state: result.State });
    await this.settled();
    if (how.full) await this.maintain();
    return result;
  }

  /** Lets `change` rewrite the sealing key files, one caller at a time, and wraps the root keys with the first key. */
  changeSealingKeys(change: (current: string) => Promise<void>): Promise<void> {
    return this.#changing.run(async () => {
      await change((await this.#source.open({ mayMake: false })).exportKeys() ?? '');
      await this.#applySealingKey();
    });
  }

  async remove(id: string, options: { readonly force: boolean }): Promise<number> {
    const { writes, log, mayResume } = this.#dependencies;
    const { index } = await writes.write('delete root key', (tx) =>
      deleteRootKey(tx, id, { inUse: isKeyInUse, mayResume, force: options.force }),
    );
    log.info('root key removed', { key_id: id });
    return index;
  }

  /** Converts a Nomad root key to a row. It keeps verifying existing tokens but signs no new ones. */
  async adopt(id: string, seed: Uint8Array): Promise<NewRootKey> {
    return await this.#rowOf(adoptedRootKey(id, seed), 0);
  }

  /** Rotates keys that are due, re-encrypts data with the active key, and removes unused keys. */
  maintain(): Promise<void> {
    this.#tidying = this.#tidying.catch(() => {}).then(() => this.#maintain());
    return this.#tidying;
  }

  async #maintain(): Promise<void> {
    await this.#source.keepAlive?.();
    await this.#rotateIfDue();
    await this.#reseal();
    const { store, clock } = this.#dependencies;
    const state = store.snapshot();
    const beforeNs = clock.nowNs() - this.options.gcThresholdMs * 1e6;
    for (const key of rootKeys(state)) {
      if (key.State !== 'inactive' || key.RetiredTime > beforeNs) continue;
      if (isKeyInUse(state, key.KeyID) || mayHaveSignedFor(state, key, this.#dependencies.mayResume))
        continue;
      await this.remove(key.KeyID, { force: false });
    }
  }

  /** A key is published before it is used, so that relying parties know it when they see its first token. */
  async #rotateIfDue(): Promise<void> {
    const { store, writes, clock } = this.#dependencies;
    const state = store.snapshot();
    const active = activeRootKey(state);
    const waiting = rootKeys(state).find(({ State }) => State === 'prepublished');
    const nowNs = clock.nowNs();
    if (waiting) {
      if (waiting.PublishTime > nowNs) return;
      await writes.write('activate root key', (tx) => activateRootKey(tx, waiting.KeyID, nowNs));
      await this.settled();
      return;
    }
    if (!active) return;
    const { rotationThresholdMs } = this.options;
    const aheadMs = Math.min(maxPublishAheadMs, rotationThresholdMs / publishAheadFraction);
    const dueNs = active.CreateTime + rotationThresholdMs * 1e6;
    if (nowNs < dueNs - aheadMs * 1e6) return;
    const made = await this.#newKey(Math.max(dueNs, nowNs + aheadMs * 1e6));
    await writes.write('publish root key', (tx) => rotateRootKey(tx, made, { full: true, nowNs }));
  }

  /** Re-encrypts data while any key is in the `rekeying` state. */
  async #reseal(): Promise<void> {
    const { store, writes, log } = this.#dependencies;
    const old = rootKeys(store.snapshot()).filter(({ State }) => State === 'rekeying');
    if (old.length === 0) return;
    const count = await this.#resealAll();
    const ids = old.map(({ KeyID }) => KeyID);
    await writes.write('end rekeying', (tx) => endRekeying(tx, ids));
    log.info('re-encrypted data with the active root key', { fields: count });
  }

  async #resealAll(): Promise<number> {
    const { store, writes } = this.#dependencies;
    let count = 0;
    for (;;) {
      const ring = this.ring;
      const by = { sealer: ring, activeId: ring.active.id, limit: fieldsPerWrite };
      const moves = resealFields(store.snapshot(), by);
      if (moves.length === 0) return count;
      await writes.write('encrypt anew', (tx) => applyResealed(tx, moves));
      count += moves.length;
    }
  }

  async #newKey(publishNs: number): Promise<NewRootKey> {
    return await this.#rowOf(
      await makeRootKey({ rsa: this.options.rsa }, this.#dependencies.random),
      publishNs,
    );
  }

  async #rowOf(key: RootKey, publishNs: number): Promise<NewRootKey> {
    const { clock, store } = this.#dependencies;
    const { SealingKeyMs } = activeRootKey(store.snapshot()) ?? {};
    const { active } = this.#wrapping ?? (await this.#source.open({ mayMake: false }));
    return {
      KeyID: key.id,
      Algorithm: 'aes256-gcm',
      CreateTime: clock.nowNs(),
      PublishTime: publishNs,
      Wrapped: { [active.id]: await active.wrap(packRootKey(key), rootKeyPurpose(key.id)) },
      ...(SealingKeyMs && { SealingKeyMs }),
      PublicKeys: publicKeysOf(key),
    };
  }

  #onCommit(changes: readonly RowChange[], reset: boolean): void {
    if (!reset && !changes.some(({ table }) => table === 'rootKeys')) return;
    this.#loading = this.#loading
      .then(() => this.#load())
      .catch((error: unknown) => {
        this.#dependencies.log.error('failed to decrypt the root keys', { error });
      });
  }

  async #load(): Promise<void> {
    const { store, writes, random, log } = this.#dependencies;
    const state = store.snapshot();
    const wrapping = await this.#source.open({
      mayMake: rootKeys(state).length === 0 && !hasSealedFields(state),
    });
    this.#wrapping = wrapping;
    if (!activeRootKey(state)) {
      const made = await this.#newKey(0);
      await writes.write('create root key', (tx) => bootstrapRootKey(tx, made));
      log.info('root key created', { key_id: made.KeyID });
    }
    const all = new Map<string, RootKey>();
    const rows = rootKeys(store.snapshot());
    for (const row of rows)
      all.set(row.KeyID, this.#ring?.get(row.KeyID) ?? (await this.#unwrap(row, wrapping)));
    const active = all.get(rows.find(({ State }) => State === 'active')?.KeyID ?? '');
    if (!active) throw new AppError('internal', 'there is no active root key');
    this.#ring = new KeyRing(
      { active, all: all.values() },
      { random, openOld: (sealed, purpose) => openOld(wrapping, sealed, purpose) },
    );
    await this.#asLeader(() => this.#rewrap(rows, wrapping));
  }

  /** Runs maintenance writes, ignoring the error that a follower gets. */
  async #asLeader(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (AppError.from(error).code !== 'unavailable') throw error;
    }
  }

  async #unwrap(row: RootKeyRow, wrapping: SealingKeys): Promise<RootKey> {
    const wrapper = wrapping.all.find(({ id }) => row.Wrapped[id] !== undefined);
    if (wrapper) {
      const bytes = await wrapper.unwrap(row.Wrapped[wrapper.id] ?? '', rootKeyPurpose(row.KeyID));
      return unpackRootKey(row.KeyID, bytes);
    }
    const { wrapping: where } = this.options;
    const how =
      where.kind === 'file'
        ? `add that key as a line of its own to "${where.path}"`
        : 'give this server that key too';
    throw new AppError(
      'invalid',
      `the root key ${row.KeyID} is sealed with another sealing key (${Object.keys(row.Wrapped).join(', ')}), not with ${wrapping.active.id}: ${how}`,
    );
  }

  /**
   * Rereads the sealing keys and rewraps the root keys. Unlike a reload, it reports every failure: operators
   * discard the old sealing key after a successful rotation.
   */
  async #applySealingKey(): Promise<void> {
    await this.settled();
    const wrapping = await this.#source.open({ mayMake: false });
    this.#wrapping = wrapping;
    await this.#rewrap(rootKeys(this.#dependencies.store.snapshot()), wrapping);
  }

  /** Wraps the root keys with the active sealing key, after that key has changed. */
  async #rewrap(rows: readonly RootKeyRow[], wrapping: SealingKeys): Promise<void> {
    const { writes, clock, log } = this.#dependencies;
    const { active } = wrapping;
    const SealingKeyMs = clock.nowMs();
    for (const row of rows) {
      if (row.Wrapped[active.id] !== undefined) continue;
      const key = this.ring.get(row.KeyID);
      if (!key) continue;
      const wrapped = { [active.id]: await active.wrap(packRootKey(key), rootKeyPurpose(key.id)) };
      await writes.write('wrap root key', (tx) =>
        rewrapRootKey(tx, row.KeyID, { Wrapped: wrapped, SealingKeyMs }),
      );
      log.info('root key wrapped by another sealing key', { key_id: row.KeyID, sealing_key: active.id });
    }
  }
}

/** Decrypts a value from before the root keyring, when the sealing key encrypted data directly. */
function openOld(wrapping: SealingKeys, sealed: string, purpose: string): Uint8Array | undefined {
  if (!sealed.startsWith(oldPrefix)) return undefined;
  for (const wrapper of wrapping.all) {
    const plain = wrapper.openOld?.(sealed.slice(oldPrefix.length), purpose);
    if (plain) return plain;
  }
  return undefined;
}
