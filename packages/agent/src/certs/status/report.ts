// SPDX-License-Identifier: MPL-2.0
// An agent's TLS status report, generated on each request.

import type { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { AgentTlsStatus, make, type TlsCertificateDetails, TlsPortStatus, zeroTime } from '@serai/api';
import { AppError, type Clock, joinHostPort } from '#base';
import { pemText, readCertificates } from '#pki';
import { tlsSelector } from '#rpc';
import type { AgentTls } from '../agent-tls.ts';
import { certificateFacts } from './certificate-facts.ts';
import { tlsProblems } from './problems.ts';
import { servedCertificate } from './served.ts';

/**
 * The address of an agent's HTTP, RPC or web UI listener, whose served certificate is checked for the TLS status
 * report.
 */
export interface AgentPort {
  readonly kind: 'http' | 'rpc' | 'ui';
  readonly host: string;
  readonly port: number;
}

/** The agent components that a TLS status report covers. */
interface TlsReportSources {
  readonly name: string;
  readonly region: string;
  readonly server: boolean;
  readonly nodeId: () => string | undefined;
  readonly ports: () => readonly AgentPort[];
  readonly tls: AgentTls;
  /** Returns the renewal status, or undefined if the agent does not renew its certificate. */
  readonly renewal: () => { readonly renewAtMs: number; readonly lastError: string } | undefined;
  readonly clock: Clock;
}

/** Reports the certificates that an agent serves and has on disk, and any problems with them. */
export async function tlsReport(parts: TlsReportSources, signal: AbortSignal): Promise<AgentTlsStatus> {
  const { tls, clock } = parts;
  const { options } = tls;
  const files = await filesOf(parts);
  const renewal = parts.renewal();
  const ports = await Promise.all(parts.ports().map((port) => portStatus(port, parts, signal)));
  const status = make(AgentTlsStatus, {
    Name: parts.name,
    NodeID: parts.nodeId() ?? '',
    Region: parts.region,
    Server: parts.server,
    Auto: options.auto,
    Ports: ports,
    CertFile: options.certFile,
    CAFile: options.caFile,
    OnDisk: files.certificate,
    CAs: files.cas,
    Renewal: renewal ? new Date(renewal.renewAtMs).toISOString() : zeroTime,
    RenewalError: renewal?.lastError ?? '',
  });
  return { ...status, Problems: [...files.errors, ...tlsProblems(status, clock.nowMs())] };
}

async function portStatus(
  { kind, host, port }: AgentPort,
  { tls, clock }: TlsReportSources,
  signal: AbortSignal,
): Promise<TlsPortStatus> {
  const { current } = tls.store;
  const { store } = tls;
  const mode = kind === 'rpc' ? store.rpc : store.http ? 'required' : 'off';
  const plain = {
    Port: kind,
    Address: joinHostPort(host, port),
    Tls: mode,
  };
  if (mode === 'off' || !current) return make(TlsPortStatus, plain);
  const asked = kind === 'rpc' || (kind === 'http' && current.rules.verifyHttpsClient);
  const known = { ...plain, ClientCertificate: asked ? 'required' : 'none' };
  try {
    const served = await servedCertificate(
      { host, port, selector: kind === 'rpc' ? tlsSelector : undefined, context: current.context },
      { clock, signal },
    );
    return make(TlsPortStatus, { ...known, Served: certificateFacts(served) });
  } catch (error) {
    return make(TlsPortStatus, { ...known, Error: AppError.from(error).message });
  }
}

interface Files {
  readonly certificate: TlsCertificateDetails | null;
  readonly cas: readonly TlsCertificateDetails[];
  readonly errors: readonly string[];
}

async function filesOf({ tls }: TlsReportSources): Promise<Files> {
  const { certFile, caFile } = tls.options;
  const errors: string[] = [];
  const read = async (path: string): Promise<X509Certificate[]> => {
    if (path === '') return [];
    try {
      return readCertificates(pemText(await readFile(path)), path);
    } catch (error) {
      errors.push(AppError.from(error).message);
      return [];
    }
  };
  const [leaf] = await read(certFile);
  const cas = await read(caFile);
  return { certificate: leaf ? certificateFacts(leaf) : null, cas: cas.map(certificateFacts), errors };
}
