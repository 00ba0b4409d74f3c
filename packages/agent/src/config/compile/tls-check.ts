// SPDX-License-Identifier: MPL-2.0
// Validates the `tls` block without opening files. Whether missing files are an error depends on who issues the
// certificates, so that is left to the TLS setup.

import type { AgentSettings } from '../schema/agent.ts';
import type { ConfigProblems } from './problems.ts';

const suites: ReadonlySet<string> = new Set([
  ...both('CHACHA20_POLY1305'),
  ...both('AES_128_GCM_SHA256'),
  ...both('AES_256_GCM_SHA384'),
  ...both('AES_128_CBC_SHA256'),
  ...both('AES_128_CBC_SHA'),
  ...both('AES_256_CBC_SHA'),
  'TLS_RSA_WITH_AES_128_GCM_SHA256',
  'TLS_RSA_WITH_AES_256_GCM_SHA384',
  'TLS_RSA_WITH_AES_128_CBC_SHA256',
  'TLS_RSA_WITH_AES_128_CBC_SHA',
  'TLS_RSA_WITH_AES_256_CBC_SHA',
]);

function both(cipher: string): string[] {
  return [`TLS_ECDHE_RSA_WITH_${cipher}`, `TLS_ECDHE_ECDSA_WITH_${cipher}`];
}

/** Minimum `leaf_ttl` in milliseconds. A shorter lifetime leaves no time for a renewal that fails twice. */
const minLeafTtlMs = 5 * 60_000;
/** Maximum `leaf_ttl` in milliseconds, which keeps certificates short-lived. Higher values are rejected. */
const maxLeafTtlMs = 365 * 86_400_000;

/** Test overrides for the validation of the agent configuration's `tls` block. */
export interface TlsCheckOptions {
  /** Overrides the minimum leaf_ttl in tests, in milliseconds. */
  readonly minLeafTtlMs?: number | undefined;
}

/**
 * Returns the `tls` block with the `auto_encrypt` blocks applied, which are aliases of `tls.auto`. Configured
 * certificate files take precedence and disable automatic TLS.
 */
export function effectiveTls(settings: AgentSettings, problems: ConfigProblems): AgentSettings['tls'] {
  const { tls, server, client } = settings;
  const asked =
    tls.auto ||
    (server.enabled && server.autoEncrypt.allowRegistration) ||
    (client.enabled && client.autoEncrypt.tls);
  const files = tls.caFile !== '' || tls.certFile !== '' || tls.keyFile !== '';
  if (!asked) return tls;
  if (!files) {
    warnOfOverrides(tls, problems);
    return automatic(tls);
  }
  problems.warning(
    'tls.ca_file',
    'the tls block names files, so they are used as they are and tls.auto (or auto_encrypt) has no effect; remove ca_file, cert_file and key_file to get certificates from the built-in CA',
  );
  return { ...tls, auto: false };
}

function warnOfOverrides(tls: AgentSettings['tls'], problems: ConfigProblems): void {
  const forced = automatic(tls);
  const keys = [
    ['http', 'http'],
    ['rpc', 'rpc'],
    ['verify_server_hostname', 'verifyServerHostname'],
    ['verify_https_client', 'verifyHttpsClient'],
    ['tls_min_version', 'tlsMinVersion'],
  ] as const;
  for (const [key, name] of keys) {
    if (!problems.isSet(`tls.${key}`) || tls[name] === forced[name]) continue;
    problems.warning(
      `tls.${key}`,
      `tls.${key} = ${JSON.stringify(tls[name])} has no effect: tls.auto (or auto_encrypt) sets it to ${JSON.stringify(forced[name])}; remove the key, or use your own certificate files`,
    );
  }
}

/** Returns the settings that `tls.auto` forces: TLS and verification everywhere. */
function automatic(tls: AgentSettings['tls']): AgentSettings['tls'] {
  return {
    ...tls,
    auto: true,
    http: true,
    rpc: true,
    verifyServerHostname: true,
    verifyHttpsClient: true,
    tlsMinVersion: 'tls13',
  };
}

function checkAuto(settings: AgentSettings, problems: ConfigProblems, options: TlsCheckOptions): void {
  const { tls } = settings;
  const least = options.minLeafTtlMs ?? minLeafTtlMs;
  if (tls.leafTtlMs < least || tls.leafTtlMs > maxLeafTtlMs) {
    problems.error(
      'tls.leaf_ttl',
      `leaf_ttl must be between ${least / 1000} seconds and ${maxLeafTtlMs / 86_400_000} days`,
    );
  }
  if (tls.joinTokenFile !== '' && !tls.auto) {
    problems.warning('tls.join_token_file', 'join_token_file has no effect without tls.auto');
  }
}

/** Validates the configuration's `tls` block. */
export function checkTls(
  settings: AgentSettings,
  problems: ConfigProblems,
  options: TlsCheckOptions = {},
): void {
  const { tls } = settings;
  checkAuto(settings, problems, options);
  for (const name of tls.tlsCipherSuites.split(',').filter((each) => each !== '')) {
    if (!suites.has(name))
      problems.error('tls.tls_cipher_suites', `unsupported TLS cipher ${JSON.stringify(name)}`);
  }
  if ((tls.certFile === '') !== (tls.keyFile === '')) {
    const [missing, given] = tls.certFile === '' ? ['cert_file', 'key_file'] : ['key_file', 'cert_file'];
    problems.error(`tls.${given}`, `tls.${missing} is missing: a certificate and its key belong together`);
  }
  const files = tls.caFile !== '' || tls.certFile !== '';
  if (files && !tls.http && !tls.rpc) {
    problems.warning(
      'tls.ca_file',
      'the tls block names files, but neither http nor rpc is enabled, so TLS is off',
    );
  }
  if (tls.verifyHttpsClient && !tls.http) {
    problems.warning('tls.verify_https_client', 'verify_https_client has no effect while tls.http is off');
  }
}
