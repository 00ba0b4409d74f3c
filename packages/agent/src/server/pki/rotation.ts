// SPDX-License-Identifier: MPL-2.0
// Root CA rotation. The old root cross-signs the new one, and both are trusted. Agents renew when they see the new active
// root, and the old one is retired when no certificate needs it.

import { createPrivateKey, type KeyObject } from 'node:crypto';
import { zeroTime } from '@serai/api';
import { AppError, type Secret, SerialQueue } from '#base';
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
  activateCas,
  activeCa,
  type CaRow,
  clusterMetadata,
  listCas,
  liveCertSubjects,
  type NewCaRow,
  replaceSigningCa,
  retireOldRoots,
  type StateReader,
  trustedRoots,
} from '#state';
import type { CaSigner } from '#vault';
import type { CaKeyStore } from './ca-key-store.ts';
import { isEndedContext } from './context-holder.ts';
import { type ImportedCa, parseImportedCa, pemOf } from './imported-ca.ts';
import type { PkiDependencies, PkiServerIdentity } from './options.ts';

/** Maximum number of agents listed in the CA status as still using an old root. */
export const maxWaitingShown = 100;

/** Returns the IDs of the holders of valid certificates that still chain to an old root CA during a CA rotation. */
export function subjectsOnOldRoots(state: StateReader, nowMs: number): string[] {
  const old = trustedRoots(state).flatMap(({ ID, State }) => (State === 'trusted' ? [ID] : []));
  return [...liveCertSubjects(state, nowMs)]
    .filter((holder) => old.includes(holder.RootID) && !isEndedContext(state, holder, nowMs))
    .map(({ ID }) => ID);
}

/** Names the holders whose certificates under an old root have expired. They can't verify the servers without it. */
export function absentOnOldRoots(state: StateReader, nowMs: number): string[] {
  return [...state.list('pkiHolders')]
    .filter(
      ({ RootID, Revoked, NotAfter }) =>
        Revoked === zeroTime &&
        Date.parse(NotAfter) <= nowMs &&
        state.get('pkiAuthorities', RootID)?.State === 'trusted',
    )
    .map(({ ID }) => nameOf(state, ID));
}

/** Whether the servers can sign a new root with this one: they have its key, and it allows two CAs below it. */
export async function canCrossSign({ SealedKey, CertificatePEM }: CaRow): Promise<boolean> {
  return SealedKey !== '' && (await mayIssueCas(CertificatePEM, 1));
}

/** The result of a CA rotation step: the active root's ID and the commit index. */
interface CaRotationResult {
  readonly rootId: string;
  readonly index: number;
}

/** Rotates the root and signing CAs, with generated, imported or externally signed certificates. */
export class CaRotation {
  readonly #server: PkiServerIdentity;
  readonly #dependencies: PkiDependencies;
  readonly #keyStore: CaKeyStore;
  /** Serializes steps, since each first reads the active CA. */
  readonly #queue = new SerialQueue();

  constructor(place: PkiServerIdentity, parts: { keyStore: CaKeyStore; dependencies: PkiDependencies }) {
    this.#server = place;
    this.#dependencies = parts.dependencies;
    this.#keyStore = parts.keyStore;
  }

  /** Starts a rotation to a newly generated root. */
  begin(): Promise<CaRotationResult> {
    return this.#queue.run(async () => {
      const root = await createRoot(this.#names(), this.#sources());
      return await this.#activate(await this.#withSigning(root));
    });
  }

  /** Starts a rotation to an imported root or intermediate with its key. */
  importCa(certificatePem: string, keyPem: Secret): Promise<CaRotationResult> {
    return this.#queue.run(async () => {
      const imported = this.#read(certificatePem);
      return await this.#importCa(imported, readKey(keyPem));
    });
  }

  /** Returns a CSR for an externally signed CA. Repeated calls reuse the pending key. */
  request(): Promise<string> {
    return this.#queue.run(async () => {
      const { store, writes, clock } = this.#dependencies;
      const waiting = listCas(store.snapshot()).find(({ State }) => State === 'pending');
      const key = waiting ? this.#keyStore.open(waiting).key : newKey();
      const request = await certificateRequest(key, signingName(this.#names()));
      if (!waiting) {
        const row = this.#keyStore.pending(key, clock.nowIso());
        await writes.write('request CA', (tx) =>
          tx.put('pkiAuthorities', { ...row, CreateIndex: tx.index, ModifyIndex: tx.index }),
        );
      }
      return request;
    });
  }

  /** Activates the externally signed certificate for the pending CSR. */
  complete(certificatePem: string): Promise<CaRotationResult> {
    return this.#queue.run(async () => {
      const imported = this.#read(certificatePem);
      const [signing] = imported.signing;
      const pending = listCas(this.#dependencies.store.snapshot()).filter(({ State }) => State === 'pending');
      const keys = pending.map((row) => this.#keyStore.open(row).key);
      const key = keys.find((each) => signing?.checkPrivateKey(each));
      if (key) return await this.#importCa(imported, key);
      throw new AppError(
        'invalid',
        pending.length === 0
          ? 'no CA certificate request is pending: provide the key as well, or create a request with "serai ca rotate -csr"'
          : 'the certificate does not match the key of the pending request',
      );
    });
  }

  /** Gets a signing CA from the external signer, and renews it at half of its lifetime. */
  signedBy(signer: CaSigner): Promise<void> {
    return this.#queue.run(async () => {
      const { store, clock } = this.#dependencies;
      const signing = activeCa(store.snapshot(), 'signing');
      const halfMs = signing ? (Date.parse(signing.Created) + Date.parse(signing.NotAfter)) / 2 : 0;
      if (signing?.SignedBy === signer.name && clock.nowMs() < halfMs) return;
      const key = newKey();
      const name = signingName(this.#names());
      const imported = this.#read(await signer.sign(await certificateRequest(key, name), name));
      await this.#importCa(imported, key, signer.name);
    });
  }

  /** Retires the old roots. @throws AppError `conflict` while certificates need them, unless forced */
  finish(force: boolean): Promise<CaRotationResult> {
    return this.#queue.run(async () => {
      const { store, writes, clock, log } = this.#dependencies;
      const nowMs = clock.nowMs();
      const { index, result: retired } = await writes.write('end CA rotation', (tx) => {
        const waiting = subjectsOnOldRoots(tx, nowMs);
        if (waiting.length > 0 && !force) throw stillWaiting(waiting.map((id) => nameOf(tx, id)));
        const ids = retireOldRoots(tx);
        if (ids.length === 0)
          throw new AppError('conflict', 'no rotation is in progress: there is one trusted root CA');
        return ids;
      });
      log.warn('old root CA dropped', { root_ids: retired.join(','), forced: force });
      return { rootId: activeCa(store.snapshot(), 'root')?.ID ?? '', index };
    });
  }

  /**
   * Replaces the signing CA at half of its lifetime, if the root's key is stored. Replaces it immediately if it is not valid
   * yet, because a clock that was ahead created it.
   */
  renewSigning(): Promise<void> {
    return this.#queue.run(async () => {
      const { store, writes, clock, log } = this.#dependencies;
      const state = store.snapshot();
      const signing = activeCa(state, 'signing');
      const root = activeCa(state, 'root');
      if (!signing || !root || root.SealedKey === '') return;
      const from = Date.parse(signing.Created);
      const to = Date.parse(signing.NotAfter);
      const nowMs = clock.nowMs();
      const isEarly = nowMs < from - backdateMs;
      const isOld = nowMs >= (from + to) / 2 && to < Date.parse(root.NotAfter);
      // A time before the root's creation means that this clock is wrong.
      if (!(isEarly || isOld) || nowMs < Date.parse(root.Created) - backdateMs) return;
      const issuer = this.#keyStore.open(root);
      if (!(await mayIssueCas(issuer.certificatePem))) return;
      const made = await createIntermediate(issuer, this.#names(), this.#sources());
      const row = this.#keyStore.row(made, { kind: 'signing', rootId: root.ID, nowIso: clock.nowIso() });
      const { result } = await writes.write('replace signing CA', (tx) =>
        replaceSigningCa(tx, row, signing.ID),
      );
      if (result) log.info('signing CA replaced', { id: row.ID, expires: row.NotAfter });
    });
  }

  #read(certificatePem: string): ImportedCa {
    const { clock } = this.#dependencies;
    return parseImportedCa(certificatePem, { region: this.#server.region, nowMs: clock.nowMs() });
  }

  async #importCa(imported: ImportedCa, key: KeyObject, signedBy?: string): Promise<CaRotationResult> {
    const signingPem = pemOf(imported.signing);
    const rootPem = pemOf([imported.root]);
    const [signing] = imported.signing;
    if (!signing?.checkPrivateKey(key)) {
      throw new AppError('invalid', 'the key does not belong to the CA certificate');
    }
    if (imported.isRoot && (await mayIssueCas(rootPem))) {
      return await this.#activate(await this.#withSigning({ certificatePem: rootPem, key }));
    }
    const nowIso = this.#dependencies.clock.nowIso();
    const rootKey = imported.isRoot ? key : undefined;
    const root = this.#keyStore.row(
      { certificatePem: rootPem, key: rootKey },
      { kind: 'root', nowIso, crossSignedPem: await this.#crossSigned(rootPem) },
    );
    const row = this.#keyStore.row(
      { certificatePem: signingPem, key },
      { kind: 'signing', rootId: root.ID, nowIso },
    );
    const made = signedBy === undefined ? row : { ...row, SignedBy: signedBy };
    return (await this.#renewBelow(made)) ?? (await this.#activate([root, made]));
  }

  /** Replaces only the signing CA if its root is already active. Returns undefined for a different root. */
  async #renewBelow(row: NewCaRow): Promise<CaRotationResult | undefined> {
    const { writes, store, log } = this.#dependencies;
    const signing = activeCa(store.snapshot(), 'signing');
    if (!signing || this.#activeRoot()?.ID !== row.RootID || signing.ID === row.ID) return undefined;
    const { index } = await writes.write('replace signing CA', (tx) => replaceSigningCa(tx, row, signing.ID));
    log.info('signing CA replaced', { id: row.ID, expires: row.NotAfter });
    return { rootId: row.RootID, index };
  }

  async #withSigning(root: Issuer): Promise<NewCaRow[]> {
    const { clock } = this.#dependencies;
    const signing = await createIntermediate(root, this.#names(), this.#sources());
    const nowIso = clock.nowIso();
    const crossSignedPem = await this.#crossSigned(root.certificatePem);
    const row = this.#keyStore.row(root, { kind: 'root', nowIso, crossSignedPem });
    return [row, this.#keyStore.row(signing, { kind: 'signing', rootId: row.ID, nowIso })];
  }

  /** Cross-signs the new root with the old one. Returns '' if the old key is not stored. */
  async #crossSigned(rootPem: string): Promise<string> {
    const old = this.#activeRoot();
    if (!old || !(await canCrossSign(old))) return '';
    return await crossSign({ certificatePem: rootPem }, this.#keyStore.open(old), this.#sources());
  }

  async #activate(rows: readonly NewCaRow[]): Promise<CaRotationResult> {
    const { writes, log, metrics } = this.#dependencies;
    const [root] = rows;
    const old = this.#activeRoot();
    if (!root) throw new AppError('internal', 'there is no root');
    const known = listCas(this.#dependencies.store.snapshot()).find(({ ID }) => ID === root.ID);
    if (known && (known.State === 'active' || known.State === 'trusted')) {
      throw new AppError('conflict', `the root CA ${root.ID} is ${known.State} already`);
    }
    const { index } = await writes.write('rotate CA', (tx) => activateCas(tx, rows, old?.ID));
    metrics.incr('nomad.pki.rotated');
    log.warn('root CA changed', { root_id: root.ID, before: old?.ID ?? '', expires: root.NotAfter });
    return { rootId: root.ID, index };
  }

  #activeRoot(): CaRow | undefined {
    return activeCa(this.#dependencies.store.snapshot(), 'root');
  }

  #names(): { readonly clusterId: string; readonly region: string } {
    const clusterId = clusterMetadata(this.#dependencies.store.snapshot())?.ClusterID ?? '';
    return { clusterId, region: this.#server.region };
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

/** Maximum number of agents named in the error of `finish`. */
const namedWaiting = 5;

/** Adds a client's node name to its ID. */
function nameOf(state: StateReader, holder: string): string {
  const name = state.node(holder.replace(/^client\//, ''))?.Name;
  return name === undefined ? holder : `${name} (${holder})`;
}

function stillWaiting(waiting: readonly string[]): AppError {
  const named = waiting.slice(0, namedWaiting).join(', ');
  const more = waiting.length > namedWaiting ? ` and ${waiting.length - namedWaiting} more` : '';
  return new AppError(
    'conflict',
    `${waiting.length} still have certificates of an old root: ${named}${more}; wait until they have renewed, revoke them, or finish anyway with -force (they must then join again)`,
  );
}
