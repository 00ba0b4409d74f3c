// SPDX-License-Identifier: MPL-2.0
// An agent's certificate report: what each port serves and what the files contain. Not in Nomad.

import { bool, list, ptr, type Static, str, struct, time } from '../schema.ts';

/** The details of a certificate in an agent's TLS status report. */
export const TlsCertificateDetails = struct('TlsCertificateFacts', {
  /** hex, upper case */
  Serial: str,
  Subject: str,
  Issuer: str,
  /** DNS names, then addresses */
  Names: list(str),
  /** `<role>/<holder>` that Serai's own CA wrote into it; '' : made by hand */
  Holder: str,
  NotBefore: time,
  NotAfter: time,
  /** hex SHA-256 of the certificate */
  Fingerprint: str,
});
export interface TlsCertificateDetails extends Static<typeof TlsCertificateDetails> {}

/** The TLS mode of one of an agent's ports, and the certificate that it serves. */
export const TlsPortStatus = struct('TlsPortStatus', {
  /** http, rpc, ui */
  Port: str,
  Address: str,
  /** off, both (plain connections are taken as well), required */
  Tls: str,
  /** required, none; '' without TLS */
  ClientCertificate: str,
  /** as a handshake showed it a moment ago */
  Served: ptr(TlsCertificateDetails),
  /** why nothing could be seen */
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
  /** certificates of the region's own CA, renewed by themselves */
  Auto: bool,
  Ports: list(TlsPortStatus),
  CertFile: str,
  CAFile: str,
  /** what cert_file holds now */
  OnDisk: ptr(TlsCertificateDetails),
  /** what ca_file holds now */
  CAs: list(TlsCertificateDetails),
  /** zero time: not by itself */
  Renewal: time,
  /** why the last attempt at a renewal failed; '' : it did not */
  RenewalError: str,
  /** what does not fit together, in sentences */
  Problems: list(str),
});
export interface AgentTlsStatus extends Static<typeof AgentTlsStatus> {}
