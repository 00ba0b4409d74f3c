// SPDX-License-Identifier: MPL-2.0
// An agent's certificate report: what each port serves and what the files contain. Not in Nomad.

import { bool, list, ptr, type Static, str, struct, time } from '../schema.ts';

/** The details of a certificate in an agent's TLS status report. */
export const TlsCertificateDetails = struct('TlsCertificateFacts', {
  /** In uppercase hex. */
  Serial: str,
  Subject: str,
  Issuer: str,
  /** DNS names, then addresses */
  Names: list(str),
  /** `<role>/<holder>` that Serai's own CA wrote into it; '' : made by hand */
  Holder: str,
  NotBefore: time,
  NotAfter: time,
  /** The SHA-256 hash of the certificate, in hex. */
  Fingerprint: str,
});
export interface TlsCertificateDetails extends Static<typeof TlsCertificateDetails> {}

/** The TLS mode of one of an agent's ports, and the certificate that it serves. */
export const TlsPortStatus = struct('TlsPortStatus', {
  /** `http`, `rpc` or `ui`. */
  Port: str,
  Address: str,
  /** `off`, `both` (plaintext is also accepted) or `required`. */
  Tls: str,
  /** `required` or `none`. Empty without TLS. */
  ClientCertificate: str,
  /** As observed in a fresh handshake. */
  Served: ptr(TlsCertificateDetails),
  /** Why the handshake failed. */
  Error: str,
});
export interface TlsPortStatus extends Static<typeof TlsPortStatus> {}

/** An agent's certificate report: what its ports serve, what its files contain and any mismatches. */
export const AgentTlsStatus = struct('AgentTlsStatus', {
  Name: str,
  /** '' : no client runs there */
  NodeID: str,
  Region: str,
  Server: bool,
  /** Whether certificates come from the region's own CA and are renewed automatically. */
  Auto: bool,
  Ports: list(TlsPortStatus),
  CertFile: str,
  CAFile: str,
  /** The current contents of cert_file. */
  OnDisk: ptr(TlsCertificateDetails),
  /** The current contents of ca_file. */
  CAs: list(TlsCertificateDetails),
  /** The zero time if renewal is not automatic. */
  Renewal: time,
  /** Why the last renewal failed, or '' if it succeeded. */
  RenewalError: str,
  /** Descriptions of the inconsistencies found. */
  Problems: list(str),
});
export interface AgentTlsStatus extends Static<typeof AgentTlsStatus> {}
