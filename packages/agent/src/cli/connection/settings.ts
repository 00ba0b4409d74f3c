// SPDX-License-Identifier: MPL-2.0
// Flags of every command that talks to an agent, and what they mean together with the environment.

import { AppError } from '#base';
import { readServers } from '../context/known-servers.ts';
import { readContext, type SavedContext } from '../context/saved-context.ts';
import { type FlagSpecs, type Flags, goBool } from '../flags.ts';
import { isSamePortHere } from './this-machine.ts';

export const apiFlags: FlagSpecs = {
  address: {
    kind: 'text',
    hint: 'addr',
    help: 'Address of the agent. Default: NOMAD_ADDR, else the cluster that "serai up" saved, else http://127.0.0.1:4646.',
  },
  region: {
    kind: 'text',
    hint: 'region',
    help: 'Region to send the request to. Default: NOMAD_REGION, else the agent’s own.',
  },
  namespace: {
    kind: 'text',
    hint: 'namespace',
    help: 'Namespace of the objects. Default: NOMAD_NAMESPACE, else "default".',
  },
  token: {
    kind: 'text',
    hint: 'token',
    help: 'Secret ID of an ACL token. Default: NOMAD_TOKEN, else that of the saved cluster.',
  },
  'ca-cert': {
    kind: 'text',
    hint: 'path',
    help: 'PEM file with the CAs that may have signed the agent’s certificate. Default: NOMAD_CACERT.',
  },
  'ca-path': {
    kind: 'text',
    hint: 'path',
    help: 'Directory of such files; -ca-cert wins. Default: NOMAD_CAPATH.',
  },
  'client-cert': {
    kind: 'text',
    hint: 'path',
    help: 'PEM file with the certificate to show to an agent that asks for one. Default: NOMAD_CLIENT_CERT.',
  },
  'client-key': {
    kind: 'text',
    hint: 'path',
    help: 'PEM file with its private key, not encrypted. Default: NOMAD_CLIENT_KEY.',
  },
  'tls-server-name': {
    kind: 'text',
    hint: 'name',
    help: 'Name that the agent’s certificate must have, instead of the host in the address. Default: NOMAD_TLS_SERVER_NAME.',
  },
  'tls-skip-verify': {
    kind: 'bool',
    alias: 'insecure',
    help: 'Do not verify the agent’s certificate: whoever answers gets the token. Also NOMAD_SKIP_VERIFY.',
  },
  'no-color': { kind: 'bool', help: 'No colours. Also NOMAD_CLI_NO_COLOR or NO_COLOR.' },
  'force-color': {
    kind: 'bool',
    help: 'Colours also when the output is no terminal. Also NOMAD_CLI_FORCE_COLOR.',
  },
};

/** What HTTPS needs; '' : not given. */
export interface TlsSettings {
  readonly caCert: string;
  readonly caPath: string;
  readonly clientCert: string;
  readonly clientKey: string;
  readonly serverName: string;
  readonly skipVerify: boolean;
}

export interface ApiSettings {
  /** URL without a trailing slash */
  readonly address: string;
  /** it was not asked for: another server of the saved cluster does as well */
  readonly anyServer: boolean;
  readonly region: string;
  readonly namespace: string;
  readonly token: string;
  /** `user:password` for a proxy before the agent; '' : none */
  readonly httpAuth: string;
  readonly tls: TlsSettings;
  /** that address and certificates were taken from */
  readonly saved?: SavedContext;
}

export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Flags win over the environment, both over the context that "serai up" saved. The context counts only for its own
 * address: its CA and certificate say nothing about another cluster.
 */
export function apiSettings(
  flags: Flags,
  env: Environment,
  read: (env: Environment) => SavedContext | undefined = readContext,
): ApiSettings {
  const given = (flag: string, variable: string): string | undefined => {
    if (flags.has(flag)) return flags.text(flag);
    return env[variable] || undefined;
  };
  const pick = (flag: string, variable: string): string => given(flag, variable) ?? '';
  const asked = given('address', 'NOMAD_ADDR');
  const saved = contextFor(asked, () => read(env));
  const tls: TlsSettings = {
    caCert: pick('ca-cert', 'NOMAD_CACERT'),
    caPath: pick('ca-path', 'NOMAD_CAPATH'),
    clientCert: pick('client-cert', 'NOMAD_CLIENT_CERT'),
    clientKey: pick('client-key', 'NOMAD_CLIENT_KEY'),
    serverName: pick('tls-server-name', 'NOMAD_TLS_SERVER_NAME'),
    skipVerify: flags.has('tls-skip-verify')
      ? flags.bool('tls-skip-verify')
      : truth(env['NOMAD_SKIP_VERIFY']),
  };
  return {
    address: asked === undefined ? (saved?.address ?? 'http://127.0.0.1:4646') : url(asked),
    anyServer: asked === undefined,
    region: pick('region', 'NOMAD_REGION'),
    namespace: pick('namespace', 'NOMAD_NAMESPACE'),
    token: given('token', 'NOMAD_TOKEN') ?? saved?.token?.reveal() ?? '',
    httpAuth: env['NOMAD_HTTP_AUTH'] ?? '',
    tls: saved ? completed(tls, saved) : tls,
    ...(saved ? { saved } : {}),
  };
}

function url(address: string): string {
  const text = address.replace(/(?<!\/)\/+$/, '');
  return /^[a-z]+:\/\//.test(text) ? text : `http://${text}`;
}

/** Who names an agent on this machine without TLS need not have a sound context. */
function contextFor(
  asked: string | undefined,
  read: () => SavedContext | undefined,
): SavedContext | undefined {
  if (asked === undefined) return read();
  if (!asked.startsWith('https://')) return undefined;
  const saved = read();
  if (!saved) return undefined;
  const address = url(asked);
  const isOurs =
    saved.address === address ||
    readServers(saved.directory).others.includes(address) ||
    isSamePortHere(saved.address, address);
  return isOurs ? saved : undefined;
}

/** A certificate and its key belong together, and so do a CA and the name that it vouches for. */
function completed(tls: TlsSettings, saved: SavedContext): TlsSettings {
  const ownCa = tls.caCert !== '' || tls.caPath !== '';
  const ownCertificate = tls.clientCert !== '' || tls.clientKey !== '';
  return {
    ...tls,
    ...(ownCa ? {} : { caCert: saved.caCert }),
    ...(ownCertificate ? {} : { clientCert: saved.clientCert, clientKey: saved.clientKey }),
    ...(ownCa || tls.serverName !== '' ? {} : { serverName: saved.serverName }),
  };
}

/** A word that is no boolean is an error: read as false it would surprise, read as true it would be unsafe. */
function truth(value: string | undefined): boolean {
  if (value === undefined || value === '') return false;
  const known = goBool(value);
  if (known === undefined) {
    throw new AppError('invalid', `NOMAD_SKIP_VERIFY=${value} is neither true nor false`);
  }
  return known;
}
