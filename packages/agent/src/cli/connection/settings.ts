// SPDX-License-Identifier: MPL-2.0
// Combines the connection flags with the environment and the saved context.

import { AppError, parseGoBool } from '#base';
import type { ApiFlag } from '../api-flags.ts';
import { readKnownServers } from '../context/known-servers.ts';
import { readContext, type SavedContext } from '../context/saved-context.ts';
import type { Flags } from '../flags.ts';
import { isSameLocalEndpoint } from './local-endpoint.ts';

/** The CLI's TLS settings: certificate paths and verification options. An empty string means unset. */
export interface TlsSettings {
  readonly caCert: string;
  readonly caPath: string;
  readonly clientCert: string;
  readonly clientKey: string;
  readonly serverName: string;
  readonly skipVerify: boolean;
}

/** How the CLI connects to an agent, resolved from flags, environment variables and the saved context. */
export interface ApiSettings {
  /** URL without a trailing slash */
  readonly address: string;
  /** True if the user set no address, so requests may fail over to another server of the saved cluster. */
  readonly anyServer: boolean;
  readonly region: string;
  readonly namespace: string;
  readonly token: string;
  /** Whether the token is that of the saved context, and so may be rotated while a command runs. */
  readonly isTokenSaved?: boolean;
  /** `user:password` for a reverse proxy in front of the agent, or ''. */
  readonly httpAuth: string;
  readonly tls: TlsSettings;
  /** The saved context that supplied the address and certificates, if any. */
  readonly saved?: SavedContext;
}

/** Environment variables by name. */
export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Resolves the connection settings. Flags override the environment, and both override the context saved by "serai
 * up". The context applies only to its own cluster's addresses.
 */
export function apiSettings(
  flags: Flags<ApiFlag>,
  env: Environment,
  read: (env: Environment) => SavedContext | undefined = readContext,
): ApiSettings {
  const lookup = (flag: ApiFlag, variable: string): string | undefined => {
    if (flags.has(flag)) return flags.text(flag);
    return env[variable] || undefined;
  };
  const pick = (flag: ApiFlag, variable: string): string => lookup(flag, variable) ?? '';
  const explicitAddress = lookup('address', 'NOMAD_ADDR');
  const saved = contextFor(explicitAddress, () => read(env));
  const tls: TlsSettings = {
    caCert: pick('ca-cert', 'NOMAD_CACERT'),
    caPath: pick('ca-path', 'NOMAD_CAPATH'),
    clientCert: pick('client-cert', 'NOMAD_CLIENT_CERT'),
    clientKey: pick('client-key', 'NOMAD_CLIENT_KEY'),
    serverName: pick('tls-server-name', 'NOMAD_TLS_SERVER_NAME'),
    skipVerify: flags.has('tls-skip-verify')
      ? flags.bool('tls-skip-verify')
      : parseSkipVerify(env['NOMAD_SKIP_VERIFY']),
  };
  return {
    address:
      explicitAddress === undefined ? (saved?.address ?? 'http://127.0.0.1:4646') : url(explicitAddress),
    anyServer: explicitAddress === undefined,
    region: pick('region', 'NOMAD_REGION'),
    namespace: lookup('namespace', 'NOMAD_NAMESPACE') ?? saved?.namespace ?? '',
    token: lookup('token', 'NOMAD_TOKEN') ?? saved?.token?.reveal() ?? '',
    httpAuth: env['NOMAD_HTTP_AUTH'] ?? '',
    tls: saved ? withSavedTls(tls, saved) : tls,
    ...(saved ? { saved, isTokenSaved: lookup('token', 'NOMAD_TOKEN') === undefined } : {}),
  };
}

function url(address: string): string {
  const text = address.replace(/(?<!\/)\/+$/, '');
  return /^[a-z]+:\/\//.test(text) ? text : `http://${text}`;
}

/**
 * Returns the saved context if it applies to the address. It is not read for plain HTTP, so it may be corrupt then.
 */
function contextFor(
  explicitAddress: string | undefined,
  read: () => SavedContext | undefined,
): SavedContext | undefined {
  if (explicitAddress === undefined) return read();
  if (!explicitAddress.startsWith('https://')) return undefined;
  const saved = read();
  if (!saved) return undefined;
  const address = url(explicitAddress);
  const isOurs =
    saved.address === address ||
    readKnownServers(saved.directory).others.includes(address) ||
    isSameLocalEndpoint(saved.address, address);
  return isOurs ? saved : undefined;
}

/** Fills unset TLS settings from the saved context, in pairs: certificate with key, and CA with server name. */
function withSavedTls(tls: TlsSettings, saved: SavedContext): TlsSettings {
  const ownCa = tls.caCert !== '' || tls.caPath !== '';
  const ownCertificate = tls.clientCert !== '' || tls.clientKey !== '';
  return {
    ...tls,
    ...(ownCa ? {} : { caCert: saved.caCert }),
    ...(ownCertificate ? {} : { clientCert: saved.clientCert, clientKey: saved.clientKey }),
    ...(ownCa || tls.serverName !== '' ? {} : { serverName: saved.serverName }),
  };
}

/** Parses NOMAD_SKIP_VERIFY. An invalid value is an error: false would be surprising, and true would be unsafe. */
function parseSkipVerify(value: string | undefined): boolean {
  if (value === undefined || value === '') return false;
  const known = parseGoBool(value);
  if (known === undefined) {
    throw new AppError('invalid', `NOMAD_SKIP_VERIFY=${value} is neither true nor false`);
  }
  return known;
}
