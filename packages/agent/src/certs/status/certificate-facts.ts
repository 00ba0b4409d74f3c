// SPDX-License-Identifier: MPL-2.0
// Describes a certificate for the API.

import type { X509Certificate } from 'node:crypto';
import { make, TlsCertificateDetails } from '@serai/api';
import { altNames, formatDistinguishedName, peerIdentity } from '#pki';

/** Returns a certificate's serial, names, validity and fingerprint, as the API reports them. */
export function certificateFacts(certificate: X509Certificate): TlsCertificateDetails {
  const { certified } = peerIdentity(certificate);
  return make(TlsCertificateDetails, {
    Serial: certificate.serialNumber,
    Subject: formatDistinguishedName(certificate.subject),
    Issuer: formatDistinguishedName(certificate.issuer),
    Names: [...altNames(certificate, 'DNS'), ...altNames(certificate, 'IP Address')],
    Holder: certified ? `${certified.role}/${certified.holder}` : '',
    NotBefore: certificate.validFromDate.toISOString(),
    NotAfter: certificate.validToDate.toISOString(),
    Fingerprint: certificate.fingerprint256.replaceAll(':', '').toLowerCase(),
  });
}
