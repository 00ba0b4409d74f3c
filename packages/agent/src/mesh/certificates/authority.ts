// SPDX-License-Identifier: MPL-2.0
// The workload CA of the service mesh. It shares no key with the agents' CA, so no service certificate opens RPC.

import { type KeyObject, X509Certificate } from 'node:crypto';
import type { MeshLeaf, MeshTrust } from '@serai/api';
import { AppError, type Clock, dayMs, type Random } from '#base';
import { backdateMs, type Issuer, keyIdOf, newKey, rootLifetimeMs, signCertificate } from '#pki';
import { type MeshIdentity, spiffeId } from '../identity.ts';

/** Default lifetime of a mesh certificate in milliseconds: 3 days. It is renewed after a third of it. */
export const defaultMeshLeafMs = 3 * dayMs;
/** Minimum lifetime of a mesh certificate in milliseconds. A shorter one is rejected. */
export const minMeshLeafMs = 30_000;
/** Maximum lifetime of a mesh certificate in milliseconds: 1 year. A longer one is rejected. */
export const maxMeshLeafMs = 365 * dayMs;

interface Dependencies {
  readonly clock: Clock;
  readonly random: Random;
}

/** Creates a root of the mesh CA with a new key. */
export async function createMeshRoot(
  trustDomain: string,
  dependencies: Dependencies,
): Promise<Issuer & { id: string }> {
  const key = newKey();
  const nowMs = dependencies.clock.nowMs();
  const certificatePem = await signCertificate(
    {
      // Each root has its own name, so that verifiers never take a cross-signed root for a self-signed one.
      subject: {
        commonName: `Serai mesh CA ${dependencies.random.uuid().slice(0, 8)}`,
        organization: 'Serai',
      },
      publicKey: key,
      notBeforeMs: nowMs - backdateMs,
      notAfterMs: nowMs + rootLifetimeMs,
      ca: {},
      uris: [`spiffe://${trustDomain}`],
    },
    { selfKey: key },
    dependencies,
  );
  return { id: keyIdOf(new X509Certificate(certificatePem)).slice(0, 32), certificatePem, key };
}

/** The identity and public key that a mesh certificate is issued for. */
export interface MeshLeafRequest {
  readonly identity: MeshIdentity;
  readonly datacenter: string;
  readonly publicKey: KeyObject;
  /** A second name in the same namespace, for a further certificate that can only accept connections. */
  readonly alias?: string;
}

/** Signs a mesh service's certificate with the active root. Its chain verifies under every root that is still trusted. */
export async function signMeshLeaf(
  { trust, key }: { readonly trust: MeshTrust; readonly key: KeyObject },
  { identity, datacenter, publicKey, alias }: MeshLeafRequest,
  dependencies: Dependencies,
): Promise<MeshLeaf> {
  const roots = trust.Roots ?? [];
  const active = roots.find(({ ID }) => ID === trust.ActiveRootID);
  if (!active) throw new AppError('unavailable', 'the mesh CA has no active root');
  const IssuedMs = dependencies.clock.nowMs();
  const uriOf = (name: string): string => spiffeId({ ...identity, name }, trust.TrustDomain, datacenter);
  const links = roots.slice(1).map(({ CrossSignedPEM }) => CrossSignedPEM);
  const chainFor = async (name: string): Promise<string> => {
    const pem = await signCertificate(
      {
        subject: { commonName: name.slice(0, 64) },
        publicKey,
        notBeforeMs: IssuedMs - backdateMs,
        notAfterMs: IssuedMs + trust.LeafTTL / 1e6,
        uris: [uriOf(name)],
        serverOnly: name !== identity.name,
      },
      { certificatePem: active.CertificatePEM, key },
      dependencies,
    );
    return [pem, ...links.toReversed()].join('');
  };
  const CertificatePEM = await chainFor(identity.name);
  const { serialNumber, validToDate } = new X509Certificate(CertificatePEM);
  return {
    CertificatePEM,
    ...(alias !== undefined && { Alias: { Name: alias, CertificatePEM: await chainFor(alias) } }),
    Serial: serialNumber.toLowerCase().replace(/..(?!$)/g, '$&:'),
    URI: uriOf(identity.name),
    RootID: active.ID,
    IssuedMs,
    NotAfterMs: validToDate.getTime(),
  };
}
