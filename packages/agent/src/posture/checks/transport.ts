// SPDX-License-Identifier: MPL-2.0
// Security checks of TLS, certificates and keys.

import type { AgentFacts, TlsCertificateDetails } from '@serai/api';
import { dayMs } from '#base';
import { agentCheck, type SecurityCheck } from '../check.ts';

const migrate = 'serai tls migrate';
const served = ({ TLS }: AgentFacts): TlsCertificateDetails | null => TLS?.OnDisk ?? null;
const msUntil = (time: string | undefined, nowMs: number): number => Date.parse(time ?? '') - nowMs;
/** Whether the operator provides the agent's certificate, so that it is not renewed automatically. */
const isManual = (agent: AgentFacts): boolean => served(agent) !== null && agent.TLS?.Auto === false;

/** The security checks of TLS, certificates, join tokens and key rotation. */
export const transportChecks: readonly SecurityCheck[] = [
  {
    id: 'tls-http',
    severity: 'high',
    title: 'The HTTP API is encrypted',
    why: 'anyone on the network can read tokens and job files',
    find: agentCheck(
      ({ HTTPOpen, HTTPS }) => HTTPOpen && !HTTPS,
      () => ({ what: 'its HTTP port is open to the network and has no TLS', fix: migrate }),
    ),
  },
  {
    id: 'tls-rpc',
    severity: 'high',
    title: 'RPC between agents is encrypted',
    why: 'without TLS, anyone can impersonate a server or a client',
    find: agentCheck(
      ({ RPCTls }) => !RPCTls,
      () => ({ what: 'its RPC port has no TLS', fix: migrate }),
    ),
  },
  {
    id: 'tls-server-names',
    severity: 'high',
    title: 'A client certificate cannot impersonate a server',
    why: 'with one stolen client key the whole region can be taken over',
    find: agentCheck(
      ({ RPCTls, RPCServerNames }) => RPCTls && !RPCServerNames,
      () => ({
        what: "it accepts any of the CA's certificates as a server's",
        fix: 'tls { verify_server_hostname = true }',
      }),
    ),
  },
  {
    id: 'tls-client-certificates',
    severity: 'medium',
    title: 'The API requires a token or a client certificate',
    why: 'anyone on the network can run jobs',
    find: agentCheck(
      ({ HTTPS, HTTPOpen, HTTPSClientCertificates, ACL }) =>
        HTTPOpen && HTTPS && !HTTPSClientCertificates && !ACL,
      () => ({ what: 'its HTTPS port requires neither', fix: 'tls { verify_https_client = true }' }),
    ),
  },
  {
    id: 'tls-version',
    severity: 'medium',
    title: 'Old TLS versions are rejected',
    why: 'TLS 1.0 and 1.1 can be broken',
    find: agentCheck(
      ({ TLSMinVersion }) => ['tls10', 'tls11'].includes(TLSMinVersion),
      ({ TLSMinVersion }) => ({
        what: `it accepts ${TLSMinVersion}`,
        fix: 'tls { tls_min_version = "tls12" }',
      }),
    ),
  },
  {
    id: 'tls-upgrade-mode',
    severity: 'medium',
    title: 'The migration to TLS is complete',
    why: 'plaintext connections are still accepted',
    find: agentCheck(
      ({ TLSUpgradeMode }) => TLSUpgradeMode,
      () => ({
        what: 'rpc_upgrade_mode is on',
        fix: 'once all agents use TLS, remove rpc_upgrade_mode from its tls block if it is there, and reload the agent (SIGHUP)',
      }),
    ),
  },
  {
    id: 'tls-problems',
    severity: 'medium',
    title: 'Certificates, keys and CAs are consistent',
    why: 'the agent may fail after its next restart',
    find: agentCheck(
      ({ TLS }) => (TLS?.Problems?.length ?? 0) > 0,
      ({ TLS }) => ({ what: TLS?.Problems?.join('; ') ?? '', fix: 'serai tls status' }),
    ),
  },
  {
    id: 'certificate-expiry',
    severity: 'high',
    title: 'No operator-provided certificate expires within 14 days',
    why: 'the agent is cut off from that moment on',
    find: agentCheck(
      (agent, { nowMs }) => isManual(agent) && msUntil(served(agent)?.NotAfter, nowMs) < 14 * dayMs,
      (agent) => ({
        what: `its certificate is valid until ${served(agent)?.NotAfter}`,
        fix: 'a new certificate, or tls { auto = true } for automatic renewal',
      }),
    ),
  },
  {
    id: 'certificate-renewal',
    severity: 'high',
    title: 'Certificates are renewed',
    why: 'the agent is cut off when the old one expires',
    find: agentCheck(
      ({ TLS }) => (TLS?.RenewalError ?? '') !== '',
      ({ TLS }) => ({ what: `the last renewal failed: ${TLS?.RenewalError}`, fix: 'serai tls status' }),
    ),
  },
  {
    id: 'certificate-life',
    severity: 'low',
    title: 'Certificates are short-lived',
    why: 'a stolen key works until its certificate expires',
    find: agentCheck(
      (agent) =>
        isManual(agent) &&
        Date.parse(served(agent)?.NotAfter ?? '') - Date.parse(served(agent)?.NotBefore ?? '') > 400 * dayMs,
      () => ({ what: 'its certificate is valid for more than 400 days', fix: 'tls { auto = true }' }),
    ),
  },
  {
    id: 'certificate-wildcard',
    severity: 'medium',
    title: 'Each certificate is for one machine',
    why: 'a wildcard certificate can impersonate every machine in the domain',
    find: agentCheck(
      (agent) => served(agent)?.Names?.some((name) => name.includes('*')),
      (agent) => ({
        what: `its certificate is for ${served(agent)?.Names?.join(', ')}`,
        fix: 'a certificate with exact names',
      }),
    ),
  },
  {
    id: 'certificate-serving',
    severity: 'medium',
    title: 'Agents serve their current certificates',
    why: 'a certificate that was replaced is still in use',
    find: agentCheck(
      ({ TLS }) =>
        TLS?.Ports?.some(
          ({ Served }) => Served && TLS.OnDisk && Served.Fingerprint !== TLS.OnDisk.Fingerprint,
        ),
      () => ({
        what: 'a port serves another certificate than the one in cert_file',
        fix: 'send the agent SIGHUP',
      }),
    ),
  },
  {
    id: 'ca-expiry',
    severity: 'high',
    title: 'The CA is not about to expire',
    why: 'all certificates of the region expire with it',
    find: ({ cas, nowMs }) =>
      cas
        .filter(({ isActive, notAfterMs }) => isActive && notAfterMs - nowMs < 60 * dayMs)
        .map(({ name }) => ({
          where: `CA ${name}`,
          what: 'it expires within 60 days',
          fix: 'serai ca rotate',
        })),
  },
  {
    id: 'ca-expiry-manual',
    severity: 'high',
    title: 'No operator-provided CA is about to expire',
    why: 'all certificates that it signed expire with it',
    find: agentCheck(
      (agent, { nowMs }) =>
        agent.TLS?.Auto === false &&
        agent.TLS.CAs?.some(({ NotAfter }) => msUntil(NotAfter, nowMs) < 60 * dayMs),
      () => ({
        what: 'a CA of its ca_file expires within 60 days',
        fix: 'add a new CA to ca_file next to the old one',
      }),
    ),
  },
  {
    id: 'join-tokens',
    severity: 'medium',
    title: 'Join tokens are short-lived',
    why: 'anyone who finds one can add a machine to the cluster',
    find: ({ joinTokens, nowMs }) =>
      joinTokens
        .filter(({ expiresMs }) => expiresMs - nowMs > dayMs / 2)
        .map(({ name }) => ({
          where: `join token ${name}`,
          what: 'it is valid for more than 12 hours',
          fix: `serai join-token delete ${name}`,
        })),
  },
  {
    id: 'join-token-uses',
    severity: 'low',
    title: 'Join tokens have few uses',
    why: 'an extra machine would go unnoticed',
    find: ({ joinTokens, nowMs }) =>
      joinTokens
        .filter(({ expiresMs, usesLeft }) => expiresMs > nowMs && usesLeft > 50)
        .map(({ name, usesLeft }) => ({
          where: `join token ${name}`,
          what: `${usesLeft} more machines may join with it`,
          fix: `serai join-token delete ${name}`,
        })),
  },
  {
    id: 'gossip-key-age',
    severity: 'low',
    title: 'The gossip key is rotated',
    why: 'anyone who once had it can still read gossip',
    find: ({ gossipKeyMs, nowMs, region }) =>
      nowMs - gossipKeyMs < 180 * dayMs
        ? []
        : [
            {
              where: `region ${region}`,
              what: 'its gossip key is more than 180 days old',
              fix: 'serai operator gossip keyring rotate',
              safe: true,
            },
          ],
  },
  {
    id: 'root-key-age',
    severity: 'medium',
    title: 'The root key for variables is rotated',
    why: 'one stolen key decrypts everything that was ever stored',
    find: ({ rootKeyMs, nowMs, region }) =>
      nowMs - rootKeyMs < 90 * dayMs
        ? []
        : [
            {
              where: `region ${region}`,
              what: 'its root key is more than 90 days old',
              fix: 'serai operator root keyring rotate',
              safe: true,
            },
          ],
  },
];
