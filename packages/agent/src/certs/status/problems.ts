// SPDX-License-Identifier: MPL-2.0
// Finds inconsistencies among an agent's served certificates, its files and the time. Pure.

import type { AgentTlsStatus, TlsCertificateDetails } from '@serai/api';
import { backdateMs, expiryLevel } from '#pki';

type Known = Omit<AgentTlsStatus, 'Problems'>;

/** Returns readable descriptions of an agent's TLS problems, roughly the most severe first. */
export function tlsProblems(status: Known, nowMs: number): string[] {
  return [...portProblems(status, nowMs), ...fileProblems(status, nowMs), ...mixedPorts(status)];
}

function portProblems(status: Known, nowMs: number): string[] {
  return (status.Ports ?? []).flatMap(({ Port, Address, Served, Error: reason }) => {
    const where = `${Port} ${Address}`;
    if (reason !== '') return [`${where}: no certificate could be seen: ${reason}`];
    if (!Served) return [];
    const found = timeProblem(Served, nowMs).map((text) => `${where} serves a certificate that ${text}`);
    const disk = status.OnDisk;
    if (disk && disk.Fingerprint !== Served.Fingerprint) {
      found.push(
        `${where} serves ${Served.Serial}, but ${status.CertFile} holds ${disk.Serial}: reload the agent (SIGHUP or PUT /v1/agent/reload)`,
      );
    }
    return [...found, ...nameProblem(where, status, Served)];
  });
}

function nameProblem(where: string, status: Known, served: TlsCertificateDetails): string[] {
  const wanted = ['server', ...(status.Server ? [] : ['client'])].map(
    (role) => `${role}.${status.Region}.nomad`,
  );
  const names = served.Names ?? [];
  if (wanted.some((name) => names.includes(name))) return [];
  return [
    `${where} serves a certificate for ${names.join(', ') || 'no names'}, and not for ${wanted.join(' or ')}`,
  ];
}

function fileProblems(status: Known, nowMs: number): string[] {
  const found: string[] = [];
  if (status.OnDisk) {
    found.push(
      ...timeProblem(status.OnDisk, nowMs).map((text) => `${status.CertFile}: the certificate ${text}`),
    );
  }
  for (const ca of status.CAs ?? []) {
    found.push(...timeProblem(ca, nowMs).map((text) => `${status.CAFile}: the CA ${ca.Subject} ${text}`));
  }
  if (status.RenewalError !== '') found.push(`the certificate was not renewed: ${status.RenewalError}`);
  return found;
}

function timeProblem({ NotBefore, NotAfter, Holder }: TlsCertificateDetails, nowMs: number): string[] {
  const notAfterMs = Date.parse(NotAfter);
  if (nowMs < Date.parse(NotBefore)) return [`is not valid before ${NotBefore}`];
  // The built-in CA backdates certificates by a few minutes.
  const issuedMs = Math.min(Date.parse(NotBefore) + (Holder === '' ? 0 : backdateMs), notAfterMs);
  const level = expiryLevel({ issuedMs, notAfterMs }, nowMs);
  if (level === 0) return [`expired at ${NotAfter}`];
  return level === 5 || level === 20
    ? [`has less than ${level} % of its life left: it expires at ${NotAfter}`]
    : [];
}

/** A mix of plaintext and encrypted ports is rarely intended. */
function mixedPorts({ Ports }: Known): string[] {
  const ports = Ports ?? [];
  if (ports.every(({ Tls }) => Tls === 'off')) return [];
  return ports.flatMap(({ Port, Address, Tls }) => {
    if (Tls === 'off') return [`${Port} ${Address} is not encrypted, and other ports of this agent are`];
    if (Tls === 'both') return [`${Port} ${Address} also accepts plaintext connections (rpc_upgrade_mode)`];
    return [];
  });
}
