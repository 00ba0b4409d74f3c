// SPDX-License-Identifier: MPL-2.0
// Decides whether a step of a root CA rotation would lock out the command that asks for it. Pure.

import type { X509Certificate } from 'node:crypto';
import type { PkiAuthority } from '@serai/api';
import { readCertificates } from '#pki';
import type { TransportTls } from './node-transport.ts';

type OwnTls = Pick<TransportTls, 'ca' | 'cert' | 'rejectUnauthorized'>;

const certificatesIn = (pem: TransportTls['ca']): readonly X509Certificate[] =>
  pem ? readCertificates(String(pem), 'the certificates') : [];

const rootsIn = (authorities: readonly PkiAuthority[], state: string): readonly X509Certificate[] =>
  authorities
    .filter(({ Kind, State }) => Kind === 'root' && State === state)
    .flatMap(({ CertificatePEM }) => certificatesIn(CertificatePEM));

/** Whether one of the certificates is one of the CAs, or was signed by one. */
const chainsTo = (certificates: readonly X509Certificate[], cas: readonly X509Certificate[]): boolean =>
  certificates.some((each) =>
    cas.some(({ publicKey }) => each.publicKey.equals(publicKey) || each.verify(publicKey)),
  );

const trustedBy = ({ ca, rejectUnauthorized }: OwnTls): readonly X509Certificate[] =>
  rejectUnauthorized === false ? [] : certificatesIn(ca);

/** Returns why finishing a CA rotation would lock out the caller, if so. Old roots are `trusted`, and the new one `active`. */
export function lockoutByFinishing(own: OwnTls, authorities: readonly PkiAuthority[]): string | undefined {
  const needsOldRoot = (certificates: readonly X509Certificate[]): boolean =>
    chainsTo(certificates, rootsIn(authorities, 'trusted')) &&
    !chainsTo(certificates, rootsIn(authorities, 'active'));
  if (needsOldRoot(certificatesIn(own.cert))) return 'its client certificate is from the old root CA';
  return needsOldRoot(trustedBy(own)) ? 'its CA file lacks the new root CA' : undefined;
}

/**
 * Whether a caller whose CA file is not renewed could no longer verify the servers under a new root that is not
 * cross-signed. `newPem` is the new CA with its chain, or '' if the servers generate it.
 */
export function distrustsNewRoot(own: OwnTls, authorities: readonly PkiAuthority[], newPem: string): boolean {
  const trusted = trustedBy(own);
  return chainsTo(trusted, rootsIn(authorities, 'active')) && !chainsTo(certificatesIn(newPem), trusted);
}
