// SPDX-License-Identifier: MPL-2.0
// From one root to the next: the new one is cross-signed by the old one, both are believed, holders move because the
// active root is another, and the old one goes when nobody needs it.

import { createPrivateKey, type KeyObject } from 'node:crypto';
import { AppError, type Secret } from '#base';
import {
  backdateMs,
  certificateRequest,
  createIntermediate,
  createRoot,
  crossSign,
  type Issuer,
  mayIssueCas,
  newKey,
} from '#pki';
import {
  activateAuthorities,
  activeAuthority,
  authorities,
  clusterOf,
  liveHolders,
  type NewAuthority,
  type PkiAuthorityRow,
  replaceSigning,
  retireTrusted,
  type StateReader,
  trustedRoots,
} from '#state';
import type { CaSigner } from '#vault';
import { type BroughtCa, pemOf, readBroughtCa } from './brought-ca.ts';
import type { KeyVault } from './key-vault.ts';
import type { PkiDependencies, PkiPlace } from './options.ts';

/** Names of holders that a status shows. */
export const maxWaitingShown = 100;

/** Holders whose certificates chain to a root that is believed, and is not the active one. */
export function waitingHolders(state: StateReader, nowMs: number): string[] {
  const old = trustedRoots(state).flatMap(({ ID, State }) => (State === 'trusted' ? [ID] : []));
  return [...liveHolders(state, nowMs)].filter(({ RootID }) => old.includes(RootID)).map(({ ID }) => ID);
}

export interface Rotated {
  readonly rootId: string;
  readonly index: number;
}

export class Rotation {
  readonly #place: PkiPlace;
  readonly #dependencies: PkiDependencies;
  readonly #vault: KeyVault;
  /** one at a time: each looks at what is active first */
  #running: Promise<unknown> = Promise.resolve();

  constructor(place: PkiPlace, parts: { vault: KeyVault; dependencies: PkiDependencies }) {
    this.#place = place;
    this.#dependencies = parts.dependencies;
    this.#vault = parts.vault;
  }

  /** A root of our own. */
  begin(): Promise<Rotated> {
    return this.#inOrder(async () => {
      const root = await createRoot(this.#names(), this.#sources());
      return await this.#activate(await this.#withSigning(root));
    });
  }

  /** A root or an intermediate that somebody else made, with its key. */
  bring(certificatePem: string, keyPem: Secret): Promise<Rotated> {
    return this.#inOrder(async () => {
      const brought = this.#read(certificatePem);
      return await this.#bring(brought, readKey(keyPem));
    });
  }

  /** A request for a CA certificate that somebody else signs; the same one as long as it waits. */
  request(): Promise<string> {
    return this.#inOrder(async () => {
      const { store, writes, clock } = this.#dependencies;
      const waiting = authorities(store.snapshot()).find(({ State }) => State === 'pending');
      const key = waiting ? this.#vault.open(waiting).key : newKey();
      const request = await certificateRequest(key, signingName(this.#names()));
      if (!waiting) {
        const row = this.#vault.pending(key, clock.nowIso());
        await writes.write('request CA', (tx) =>
          tx.put('pkiAuthorities', { ...row, CreateIndex: tx.index, ModifyIndex: tx.index }),
        );
      }
      return request;
    });
  }

  /** The certificate for a request. */
  complete(certificatePem: string): Promise<Rotated> {
    return this.#inOrder(async () => {
      const brought = this.#read(certificatePem);
      const [signing] = brought.signing;
      const pending = authorities(this.#dependencies.store.snapshot()).filter(
        ({ State }) => State === 'pending',
      );
      const keys = pending.map((row) => this.#vault.open(row).key);
      const key = keys.find((each) => signing?.checkPrivateKey(each));
      if (key) return await this.#bring(brought, key);
      throw new AppError(
        'invalid',
        pending.length === 0
          ? 'no request for a CA certificate waits: give the key as well, or make a request with "serai ca rotate -csr"'
          : 'the certificate was not made for the request that waits: its key is another one',
      );
    });
  }

  /** The signing CA has its certificate from somebody else, and a new one when half of its time is over. */
  signedBy(signer: CaSigner): Promise<void> {
    return this.#inOrder(async () => {
      const { store, clock } = this.#dependencies;
      const signing = activeAuthority(store.snapshot(), 'signing');
      const halfMs = signing ? (Date.parse(signing.Created) + Date.parse(signing.NotAfter)) / 2 : 0;
      if (signing?.SignedBy === signer.name && clock.nowMs() < halfMs) return;
      const key = newKey();
      const name = signingName(this.#names());
      const brought = this.#read(await signer.sign(await certificateRequest(key, name), name));
      await this.#bring(brought, key, signer.name);
    });
  }

  /** The old roots go. @throws AppError `conflict` while holders need them, unless forced. */
  finish(force: boolean): Promise<Rotated> {
    return this.#inOrder(async () => {
      const { store, writes, clock, log } = this.#dependencies;
      const nowMs = clock.nowMs();
      const { index, result: retired } = await writes.write('end CA rotation', (tx) => {
        const waiting = waitingHolders(tx, nowMs);
        if (waiting.length > 0 && !force) throw stillWaiting(waiting.map((id) => nameOf(tx, id)));
        const ids = retireTrusted(tx);
        if (ids.length === 0)
          throw new AppError('conflict', 'no rotation runs: there is one trusted root CA');
        return ids;
      });
      log.warn('old root CA dropped', { root_ids: retired.join(','), forced: force });
      return { rootId: activeAuthority(store.snapshot(), 'root')?.ID ?? '', index };
    });
  }

  /**
   * The signing CA is replaced when half of its life is over, where the root's key is here; at once when it was made by a clock that
   * was ahead, since nobody believes it yet.
   */
  renewSigning(): Promise<void> {
    return this.#inOrder(async () => {
      const { store, writes, clock, log } = this.#dependencies;
      const state = store.snapshot();
      const signing = activeAuthority(state, 'signing');
      const root = activeAuthority(state, 'root');
      if (!signing || !root || root.SealedKey === '') return;
      const [from, to] = [Date.parse(signing.Created), Date.parse(signing.NotAfter)];
      const nowMs = clock.nowMs();
      const isEarly = nowMs < from - backdateMs;
      const isOld = nowMs >= (from + to) / 2 && to < Date.parse(root.NotAfter);
      // Before its root there is no time in which it could be valid: this clock is wrong.
      if (!(isEarly || isOld) || nowMs < Date.parse(root.Created) - backdateMs) return;
      const issuer = this.#vault.open(root);
      if (!(await mayIssueCas(issuer.certificatePem))) return;
      const made = await createIntermediate(issuer, this.#names(), this.#sources());
      const row = this.#vault.row(made, { kind: 'signing', rootId: root.ID, nowIso: clock.nowIso() });
      const { result } = await writes.write('replace signing CA', (tx) =>
        replaceSigning(tx, row, signing.ID),
      );
      if (result) log.info('signing CA replaced', { id: row.ID, expires: row.NotAfter });
    });
  }

  #inOrder<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#running.then(work);
    this.#running = done.catch(() => {});
    return done;
  }

  #read(certificatePem: string): BroughtCa {
    const { clock } = this.#dependencies;
    return readBroughtCa(certificatePem, { region: this.#place.region, nowMs: clock.nowMs() });
  }

  async #bring(brought: BroughtCa, key: KeyObject, signedBy?: string): Promise<Rotated> {
    const signingPem = pemOf(brought.signing);
    const rootPem = pemOf([brought.root]);
    const [signing] = brought.signing;
    if (!signing?.checkPrivateKey(key)) {
      throw new AppError('invalid', 'the key does not belong to the CA certificate');
    }
    if (brought.isRoot && (await mayIssueCas(rootPem))) {
      return await this.#activate(await this.#withSigning({ certificatePem: rootPem, key }));
    }
    const nowIso = this.#dependencies.clock.nowIso();
    const rootKey = brought.isRoot ? key : undefined;
    const root = this.#vault.row(
      { certificatePem: rootPem, key: rootKey },
      { kind: 'root', nowIso, crossSignedPem: await this.#crossSigned(rootPem) },
    );
    const row = this.#vault.row(
      { certificatePem: signingPem, key },
      { kind: 'signing', rootId: root.ID, nowIso },
    );
    const made = signedBy === undefined ? row : { ...row, SignedBy: signedBy };
    return (await this.#renewBelow(made)) ?? (await this.#activate([root, made]));
  }

  /** Below the root that is active already nobody has to learn anything. undefined: it is another root. */
  async #renewBelow(row: NewAuthority): Promise<Rotated | undefined> {
    const { writes, store, log } = this.#dependencies;
    const signing = activeAuthority(store.snapshot(), 'signing');
    if (!signing || this.#activeRoot()?.ID !== row.RootID || signing.ID === row.ID) return undefined;
    const { index } = await writes.write('replace signing CA', (tx) => replaceSigning(tx, row, signing.ID));
    log.info('signing CA replaced', { id: row.ID, expires: row.NotAfter });
    return { rootId: row.RootID, index };
  }

  async #withSigning(root: Issuer): Promise<NewAuthority[]> {
    const { clock } = this.#dependencies;
    const signing = await createIntermediate(root, this.#names(), this.#sources());
    const nowIso = clock.nowIso();
    const crossSignedPem = await this.#crossSigned(root.certificatePem);
    const row = this.#vault.row(root, { kind: 'root', nowIso, crossSignedPem });
    return [row, this.#vault.row(signing, { kind: 'signing', rootId: row.ID, nowIso })];
  }

  /** '' where the old root's key is elsewhere. */
  async #crossSigned(rootPem: string): Promise<string> {
    const old = this.#activeRoot();
    if (!old || old.SealedKey === '') return '';
    const issuer = this.#vault.open(old);
    if (!(await mayIssueCas(issuer.certificatePem, 1))) return '';
    return await crossSign({ certificatePem: rootPem }, issuer, this.#sources());
  }

  async #activate(rows: readonly NewAuthority[]): Promise<Rotated> {
    const { writes, log, metrics } = this.#dependencies;
    const [root] = rows;
    const old = this.#activeRoot();
    if (!root) throw new AppError('internal', 'there is no root');
    const known = authorities(this.#dependencies.store.snapshot()).find(({ ID }) => ID === root.ID);
    if (known && (known.State === 'active' || known.State === 'trusted')) {
      throw new AppError('conflict', `the root CA ${root.ID} is ${known.State} already`);
    }
    const { index } = await writes.write('rotate CA', (tx) => activateAuthorities(tx, rows, old?.ID));
    metrics.incr('nomad.pki.rotated');
    log.warn('root CA changed', { root_id: root.ID, before: old?.ID ?? '', expires: root.NotAfter });
    return { rootId: root.ID, index };
  }

  #activeRoot(): PkiAuthorityRow | undefined {
    return activeAuthority(this.#dependencies.store.snapshot(), 'root');
  }

  #names(): { readonly clusterId: string; readonly region: string } {
    const clusterId = clusterOf(this.#dependencies.store.snapshot())?.ClusterID ?? '';
    return { clusterId, region: this.#place.region };
  }

  #sources(): Pick<PkiDependencies, 'clock' | 'random'> {
    const { clock, random } = this.#dependencies;
    return { clock, random };
  }
}

const signingName = (names: { readonly clusterId: string; readonly region: string }): string =>
  `Serai ${names.region} signing CA ${names.clusterId.slice(0, 8)}`;

function readKey(pem: Secret): KeyObject {
  try {
    return createPrivateKey(pem.reveal());
  } catch {
    throw new AppError('invalid', 'the CA key can not be read: it must be a PEM file without a passphrase');
  }
}

/** Holders named in a refusal. */
const namedWaiting = 5;

/** A client is known by its name. */
function nameOf(state: StateReader, holder: string): string {
  const name = state.node(holder.replace(/^client\//, ''))?.Name;
  return name === undefined ? holder : `${name} (${holder})`;
}

function stillWaiting(waiting: readonly string[]): AppError {
  const named = waiting.slice(0, namedWaiting).join(', ');
  const more = waiting.length > namedWaiting ? ` and ${waiting.length - namedWaiting} more` : '';
  return new AppError(
    'conflict',
    `${waiting.length} still have certificates of an old root: ${named}${more}; wait until they have renewed, revoke them, or end it all the same with -force (they must join again then)`,
  );
}
