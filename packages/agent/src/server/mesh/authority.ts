// SPDX-License-Identifier: MPL-2.0
// Stores, rotates and uses the service mesh CA. It is created on first use, so a region without a mesh has none.

import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { type MeshLeaf, type MeshRoot, MeshTrust, make } from '@serai/api';
import { AppError } from '#base';
import {
  createMeshRoot,
  defaultMeshLeafMs,
  type MeshLeafRequest,
  maxMeshLeafMs,
  minMeshLeafMs,
  signMeshLeaf,
} from '#mesh';
import { backdateMs, crossSign, requestedKey } from '#pki';
import {
  currentSchemaVersion,
  type MeshAuthorityRow,
  meshAuthorityKey,
  type StateReader,
  schemaVersion,
  type WatchSet,
} from '#state';
import { caKeyPurpose } from '../keyring/sealed-fields.ts';
import type { MeshContext } from './context.ts';

/** Maximum number of roots that the mesh trusts at once. Until one retires, a further rotation must be forced. */
const maxMeshRoots = 5;

type Context = Pick<MeshContext, 'store' | 'writes' | 'keyring' | 'clock' | 'random' | 'log' | 'options'>;
type Change = Omit<MeshAuthorityRow, 'CreateIndex' | 'ModifyIndex'>;

const noTrust = make(MeshTrust, { Roots: [], LeafTTL: defaultMeshLeafMs * 1e6 });

/**
 * Returns the public state of the service mesh CA, with the root certificates that are still trusted. Pass a blocking
 * query's `watch` to wake it when the CA changes.
 */
export function meshTrust(state: StateReader, nowMs: number, watch?: WatchSet): MeshTrust {
  watch?.table('meshAuthority');
  const trust = state.get('meshAuthority', meshAuthorityKey)?.Trust ?? noTrust;
  return {
    ...trust,
    Roots: (trust.Roots ?? []).filter(({ RetiresAt }) => RetiresAt === null || Date.parse(RetiresAt) > nowMs),
  };
}

/** Rejects a request if the servers' configuration disables the service mesh. @throws AppError `invalid` */
export function requireMeshEnabled({ options }: Pick<Context, 'options'>): void {
  // Consul's clients look for the first sentence.
  if (options.mesh?.enabled === false)
    throw new AppError(
      'invalid',
      'Connect must be enabled in order to use this endpoint. The servers have catalog.connect.enabled = false',
    );
}

/** Returns the trust domain that the servers' configuration sets for a new service mesh CA, or ''. */
export const configuredTrustDomain = ({ options }: Pick<Context, 'options'>): string =>
  options.mesh?.clusterId ? `${options.mesh.clusterId}.consul` : '';

const stored = ({ store }: Context): MeshAuthorityRow | undefined =>
  store.snapshot().get('meshAuthority', meshAuthorityKey);

/** Creates the mesh CA if needed, and replaces a root that a new certificate could outlive. Runs on the leader. */
export async function ensureMeshAuthority(context: Context): Promise<MeshAuthorityRow> {
  requireMeshEnabled(context);
  const row = stored(context);
  const active = row?.Trust.Roots?.at(-1);
  if (row && active && notAfterMs(active) - context.clock.nowMs() > maxMeshLeafMs) return row;
  // If another call was first, its result is as good.
  return (await save(context, row, await rotated(context, row, { force: false }))).row;
}

const expiries = new WeakMap<MeshRoot, number>();

function notAfterMs(root: MeshRoot): number {
  const ms = expiries.get(root) ?? new X509Certificate(root.CertificatePEM).validToDate.getTime();
  expiries.set(root, ms);
  return ms;
}

/** Rotates the mesh CA's root, changes the lifetime of its certificates, or both. Runs on the leader. */
export async function updateMeshAuthority(
  context: Context,
  { Rotate, Force, LeafTTL }: { readonly Rotate: boolean; readonly Force: boolean; readonly LeafTTL: number },
): Promise<MeshAuthorityRow> {
  if (Force && !Rotate) throw new AppError('invalid', 'Force needs Rotate');
  if (LeafTTL !== 0 && (LeafTTL < minMeshLeafMs * 1e6 || LeafTTL > maxMeshLeafMs * 1e6))
    throw new AppError(
      'invalid',
      'the lifetime of mesh certificates must be between 30 seconds and 8760 hours',
    );
  const before = await ensureMeshAuthority(context);
  const next = Rotate ? await rotated(context, before, { force: Force }) : before;
  const { row, isSaved } = await save(context, before, {
    ...next,
    Trust: { ...next.Trust, LeafTTL: LeafTTL || next.Trust.LeafTTL },
    // A new root has signed nothing yet.
    LongerLeavesUntilMs: Rotate ? 0 : leavesUntilMs(context, before),
  });
  if (!isSaved) throw new AppError('conflict', 'the mesh CA was changed by another request: try again');
  return row;
}

const leavesUntilMs = ({ clock }: Context, row: MeshAuthorityRow): number =>
  Math.max(row.LongerLeavesUntilMs, clock.nowMs() + row.Trust.LeafTTL / 1e6);

/**
 * The old root signs the new one, so nodes may switch in any order. It stays trusted until its last certificate expires,
 * unless `retireMeshRoots` removes it earlier.
 */
async function rotated(
  context: Context,
  row: MeshAuthorityRow | undefined,
  { force }: { readonly force: boolean },
): Promise<Change> {
  const trust = meshTrust(context.store.snapshot(), context.clock.nowMs());
  const kept = force ? [] : (trust.Roots ?? []);
  if (kept.length >= maxMeshRoots)
    throw new AppError(
      'conflict',
      `the mesh trusts ${maxMeshRoots} roots already: wait until one retires at ${kept.flatMap(({ RetiresAt }) => RetiresAt ?? []).sort()[0]}, or force the rotation`,
    );
  const TrustDomain =
    trust.TrustDomain || configuredTrustDomain(context) || `${context.random.uuid()}.consul`;
  const root = await createMeshRoot(TrustDomain, context);
  const old = kept.at(-1);
  const CrossSignedPEM =
    old && row
      ? await crossSign(root, { certificatePem: old.CertificatePEM, key: keyOf(context, row) }, context)
      : '';
  const retiresAt = row ? new Date(leavesUntilMs(context, row) + backdateMs).toISOString() : null;
  const Roots: MeshRoot[] = [
    ...kept.map((each) => ({ ...each, RetiresAt: each.RetiresAt ?? retiresAt })),
    { ID: root.id, CertificatePEM: root.certificatePem, CrossSignedPEM, RetiresAt: null, CreateIndex: 0 },
  ];
  const der = root.key.export({ type: 'pkcs8', format: 'der' }).toString('base64');
  const nodeOnly = kept.map(({ ID }) => ID).filter((id) => row?.NodeOnlyRootIDs?.includes(id));
  // A leader of the previous release would sign for other holders without recording it.
  if (schemaVersion(context.store.snapshot()) >= currentSchemaVersion) nodeOnly.push(root.id);
  await context.keyring.settled();
  return {
    NodeOnlyRootIDs: nodeOnly,
    Trust: {
      ...trust,
      TrustDomain,
      ActiveRootID: root.id,
      Roots,
      Generation: trust.Generation + Number(force),
    },
    SealedKey: context.keyring.seal(der, caKeyPurpose(`mesh ${root.id}`)),
    LongerLeavesUntilMs: 0,
  };
}

/** Stores a change unless the CA is no longer what it was derived from, and returns the CA as it is then. */
async function save(
  context: Context,
  before: MeshAuthorityRow | undefined,
  change: Change,
): Promise<{ row: MeshAuthorityRow; isSaved: boolean }> {
  const { result } = await context.writes.write('update mesh CA', (tx) => {
    const now = tx.get('meshAuthority', meshAuthorityKey);
    if (now && now.ModifyIndex !== before?.ModifyIndex) return { row: now, isSaved: false };
    const Roots = (change.Trust.Roots ?? []).map((root) => ({
      ...root,
      CreateIndex: root.CreateIndex || tx.index,
    }));
    // The keyring may have re-encrypted an unchanged key meanwhile.
    const { SealedKey } = now?.Trust.ActiveRootID === change.Trust.ActiveRootID ? now : change;
    const row = {
      ...change,
      SealedKey,
      Trust: { ...change.Trust, Roots },
      CreateIndex: now?.CreateIndex ?? tx.index,
      ModifyIndex: tx.index,
    };
    tx.put('meshAuthority', row);
    return { row, isSaved: true };
  });
  return result;
}

const keys = new WeakMap<MeshAuthorityRow, KeyObject>();

function keyOf({ keyring }: Context, row: MeshAuthorityRow): KeyObject {
  const der = (): Buffer =>
    Buffer.from(keyring.open(row.SealedKey, caKeyPurpose(`mesh ${row.Trust.ActiveRootID}`)), 'base64');
  const key = keys.get(row) ?? createPrivateKey({ key: der(), format: 'der', type: 'pkcs8' });
  keys.set(row, key);
  return key;
}

/** Signs a mesh certificate for an identity that the caller has already authorized. Runs on the leader. */
export async function issueMeshLeaf(
  context: Context,
  request: Omit<MeshLeafRequest, 'publicKey'> & { readonly requestPem: string },
): Promise<MeshLeaf> {
  const publicKey = await requestedKey(request.requestPem);
  await ensureMeshAuthority(context);
  await context.keyring.settled();
  const state = context.store.snapshot();
  const row = state.get('meshAuthority', meshAuthorityKey);
  if (!row) throw new AppError('unavailable', 'the mesh CA is not initialized yet');
  const issuer = { trust: meshTrust(state, context.clock.nowMs()), key: keyOf(context, row) };
  return await signMeshLeaf(issuer, { ...request, publicKey }, context);
}

/** Records that a root CA has signed for something other than a node, so it can't be retired early. Runs on the leader. */
export async function recordOutsideHolder(context: Context, rootId: string): Promise<void> {
  if (!stored(context)?.NodeOnlyRootIDs?.includes(rootId)) return;
  await context.writes.write('update mesh CA', (tx) => {
    const row = tx.get('meshAuthority', meshAuthorityKey);
    if (!row?.NodeOnlyRootIDs?.includes(rootId)) return;
    const NodeOnlyRootIDs = row.NodeOnlyRootIDs.filter((id) => id !== rootId);
    tx.put('meshAuthority', { ...row, NodeOnlyRootIDs, ModifyIndex: tx.index });
  });
}
