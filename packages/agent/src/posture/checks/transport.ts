// SPDX-License-Identifier: MPL-2.0
// TLS, and the certificates behind it.

import type { AgentFacts, TlsCertificateFacts } from '@serai/api';
import { type Check, dayMs, ofAgents } from '../check.ts';

const migrate = 'serai tls migrate';
const served = ({ TLS }: AgentFacts): TlsCertificateFacts | null => TLS?.OnDisk ?? null;
const msUntil = (time: string | undefined, nowMs: number): number => Date.parse(time ?? '') - nowMs;
/** Made by hand: nobody renews it. */
const isManual = (agent: AgentFacts): boolean => served(agent) !== null && agent.TLS?.Auto === false;

export const transportChecks: readonly Check[] = [
  {
    id: 'tls-http',
    severity: 'high',
    title: 'The HTTP API is encrypted',
    why: 'whoever listens on the network reads tokens and job files',
    find: ofAgents(
      ({ HTTPOpen, HTTPS }) => HTTPOpen && !HTTPS,
      () => ({ what: 'its HTTP port is open to the network and has no TLS', fix: migrate }),
    ),
  },
  {
    id: 'tls-rpc',
    severity: 'high',
    title: 'Agents speak TLS with each other',
    why: 'without it anybody can pass for a server or a client',
    find: ofAgents(
      ({ RPCTls }) => !RPCTls,
      () => ({ what: 'its RPC port has no TLS', fix: migrate }),
    ),
  },
  {
    id: 'tls-server-names',
    severity: 'high',
    title: 'A client certificate does not make a server',
    why: 'with one stolen client key the whole region can be taken over',
    find: ofAgents(
      ({ RPCTls, RPCServerNames }) => RPCTls && !RPCServerNames,
      () => ({
        what: 'it takes every certificate of the CA for a server',
        fix: 'tls { verify_server_hostname = true }',
      }),
    ),
  },
  {
    id: 'tls-client-certificates',
    severity: 'medium',
    title: 'Where no token is asked for, a certificate is',
    why: 'anybody in the network may run jobs',
    find: ofAgents(
      ({ HTTPS, HTTPOpen, HTTPSClientCertificates, ACL }) =>
        HTTPOpen && HTTPS && !HTTPSClientCertificates && !ACL,
      () => ({ what: 'its HTTPS port asks for neither', fix: 'tls { verify_https_client = true }' }),
    ),
  },
  {
    id: 'tls-version',
    severity: 'medium',
    title: 'Old versions of TLS are refused',
    why: 'TLS 1.0 and 1.1 can be broken',
    find: ofAgents(
      ({ TLSMinVersion }) => ['tls10', 'tls11'].includes(TLSMinVersion),
      ({ TLSMinVersion }) => ({
        what: `it takes ${TLSMinVersion}`,
        fix: 'tls { tls_min_version = "tls12" }',
      }),
    ),
  },
  {
    id: 'tls-upgrade-mode',
    severity: 'medium',
    title: 'The switch to TLS is over',
    why: 'plain connections are still taken',
    find: ofAgents(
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
    title: 'Certificates, keys and CAs fit together',
    why: 'after the next restart the agent may not come back',
    find: ofAgents(
      ({ TLS }) => (TLS?.Problems?.length ?? 0) > 0,
      ({ TLS }) => ({ what: TLS?.Problems?.join('; ') ?? '', fix: 'serai tls status' }),
    ),
  },
  {
    id: 'certificate-expiry',
    severity: 'high',
    title: 'No certificate is about to expire',
    why: 'the agent is cut off from that moment on',
    find: ofAgents(
      (agent, { nowMs }) => isManual(agent) && msUntil(served(agent)?.NotAfter, nowMs) < 14 * dayMs,
      (agent) => ({
        what: `its certificate is valid until ${served(agent)?.NotAfter}`,
        fix: 'a new certificate, or tls { auto = true }, by which agents renew them',
      }),
    ),
  },
  {
    id: 'certificate-renewal',
    severity: 'high',
    title: 'Certificates are renewed',
    why: 'the agent is cut off when the old one expires',
    find: ofAgents(
      ({ TLS }) => (TLS?.RenewalError ?? '') !== '',
      ({ TLS }) => ({ what: `the last renewal failed: ${TLS?.RenewalError}`, fix: 'serai tls status' }),
    ),
  },
  {
    id: 'certificate-life',
    severity: 'low',
    title: 'Certificates live short',
    why: 'a stolen key is good for as long as its certificate',
    find: ofAgents(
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
    why: 'a wildcard can pass for every machine of the domain',
    find: ofAgents(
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
    title: 'Agents use the certificates that they have',
    why: 'a certificate that was replaced is still in use',
    find: ofAgents(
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
    title: 'The CA lives on',
    why: 'with it every certificate of the region ends',
    find: ({ authorities, nowMs }) =>
      authorities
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
    title: 'CAs made by hand live on',
    why: 'with it every certificate that it signed ends',
    find: ofAgents(
      (agent, { nowMs }) =>
        agent.TLS?.Auto === false &&
        agent.TLS.CAs?.some(({ NotAfter }) => msUntil(NotAfter, nowMs) < 60 * dayMs),
      () => ({
        what: 'a CA of its ca_file expires within 60 days',
        fix: 'a new CA beside the old one in ca_file',
      }),
    ),
  },
  {
    id: 'join-tokens',
    severity: 'medium',
    title: 'Join tokens are short-lived',
    why: 'who finds one brings a machine of their own into the cluster',
    find: ({ joinTokens, nowMs }) =>
      joinTokens
        .filter(({ expiresMs }) => expiresMs - nowMs > 7 * dayMs)
        .map(({ name }) => ({
          where: `join token ${name}`,
          what: 'it is good for more than a week',
          fix: `serai join-token delete ${name}`,
        })),
  },
  {
    id: 'join-token-uses',
    severity: 'low',
    title: 'Join tokens are for few machines',
    why: 'nobody notices one machine more',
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
    title: 'The gossip key is replaced',
    why: 'who once had it goes on listening',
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
    title: 'The key of the variables is replaced',
    why: 'one stolen key opens all that was ever stored',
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
