// SPDX-License-Identifier: MPL-2.0
// Explains TLS connection errors and how to fix them.

import type { PeerCertificate } from 'node:tls';

const setCa =
  'pass the CA that signed it with -ca-cert or NOMAD_CACERT, or, if the cluster uses the built-in CA (tls.auto), run "serai context create -config=<its configuration>" on the machine of a server';
const giveCertificate =
  'pass a certificate signed by the cluster CA with -client-cert and -client-key, or NOMAD_CLIENT_CERT and NOMAD_CLIENT_KEY';
const noTls = 'the agent does not use TLS: use http:// in -address or NOMAD_ADDR';

const reasons: Readonly<Record<string, string>> = {
  DEPTH_ZERO_SELF_SIGNED_CERT: `x509: certificate signed by unknown authority: it is self-signed; ${setCa}`,
  SELF_SIGNED_CERT_IN_CHAIN: `x509: certificate signed by unknown authority; ${setCa}`,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: `x509: certificate signed by unknown authority; ${setCa}`,
  UNABLE_TO_GET_ISSUER_CERT: `x509: certificate signed by unknown authority; ${setCa}`,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: `x509: certificate signed by unknown authority; ${setCa}`,
  CERT_SIGNATURE_FAILURE: `x509: certificate signed by unknown authority: the CA with this name has a different key; ${setCa}`,
  CERT_HAS_EXPIRED: 'x509: certificate has expired: renew the certificate of the agent, or of its CA',
  CERT_NOT_YET_VALID: 'x509: certificate is not yet valid: compare the clocks of this machine and the agent',
  EPROTO: noTls,
  ERR_SSL_WRONG_VERSION_NUMBER: noTls,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: noTls,
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: `the agent requires a client certificate (verify_https_client); ${giveCertificate}`,
  ERR_SSL_SSLV3_ALERT_HANDSHAKE_FAILURE: `the agent rejected the handshake; if it requires a client certificate, ${giveCertificate}`,
  ERR_SSL_TLSV1_ALERT_UNKNOWN_CA: `the agent does not trust the CA of the client certificate; ${giveCertificate}`,
  ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE: `the agent rejected the client certificate; ${giveCertificate}`,
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED:
    'the agent reports that the client certificate has expired: create a new one',
};

/** Whether an error code says that none of the trusted CAs has signed the agent's certificate. */
export const isUnknownAuthority = (code: string): boolean => reasons[code]?.endsWith(setCa) ?? false;

/**
 * Explains a TLS error and its fix. Returns undefined for other errors. `caFile` is the CA in use, for the
 * suggested `tls cert create` command.
 */
export function explainTlsError(
  error: NodeJS.ErrnoException,
  secure: boolean,
  caFile = '',
): string | undefined {
  const code = error.code ?? '';
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return nameReason(error, caFile);
  if (code === 'ECONNRESET') {
    const closed = 'the connection was closed before a response arrived';
    return secure
      ? `${closed}; the agent may be restarting or overloaded, or may not accept this client certificate (wrong CA, expired or revoked): check its log. A context that has missed a CA rotation needs a new invitation`
      : closed;
  }
  const reason = reasons[code];
  if (caFile === '' || !reason?.endsWith(giveCertificate)) return reason;
  return `${reason}; create one with: serai tls cert create -cli -ca ${caFile}`;
}

/** Explains a host name mismatch: the expected name, the certificate's names, and the fix. */
function nameReason(error: Error & { host?: string; cert?: PeerCertificate }, caFile: string): string {
  const names = (error.cert?.subjectaltname ?? '').split(', ').flatMap((each) => {
    const match = /^(?:DNS|IP Address):(.+)$/.exec(each);
    return match?.[1] === undefined ? [] : [match[1]];
  });
  const { host = 'the host in the address' } = error;
  const has = names.length === 0 ? 'no names' : names.join(', ');
  const role = names.find((name) => /^(server|client)\..+\.nomad$/.test(name));
  const use = role === undefined ? '' : `use -tls-server-name ${role}, or `;
  const kind = role?.startsWith('client.') ? '-client' : '-server';
  const flag = /^[\d.]+$|:/.test(host) ? '-additional-ipaddress' : '-additional-dnsname';
  const ca = caFile === '' ? '' : ` -ca ${caFile}`;
  return `x509: certificate is valid for ${has}, not ${host}; ${use}create a certificate with this name: serai tls cert create ${kind} ${flag} ${host}${ca}`;
}
