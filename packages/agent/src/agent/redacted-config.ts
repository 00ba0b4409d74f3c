// SPDX-License-Identifier: MPL-2.0
// The configuration as /v1/agent/self reports it: Nomad's field names, with secrets redacted.

import { formatDuration, millisecond } from '@serai/api';
import { Secret } from '#base';
import type { CompiledConfig } from '#config';

type Fields = Readonly<Record<string, unknown>>;

/** Nomad's field names that are not simply ours capitalized. */
const goNames: Readonly<Record<string, string>> = {
  name: 'NodeName',
  acl: 'ACL',
  tls: 'TLSConfig',
  ui: 'UI',
  advertise: 'AdvertiseAddrs',
  rpc: 'RPC',
  http: 'HTTP',
  plugin: 'Plugins',
  logRotateBytes: 'LogRotateBytes',
  httpApiResponseHeaders: 'HTTPAPIResponseHeaders',
};

/** Nomad's field names within specific blocks. */
const goNamesOf: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  consul: {
    address: 'Addr',
    grpcAddress: 'GRPCAddr',
    ssl: 'EnableSSL',
    shareSsl: 'ShareSSL',
    verifySsl: 'VerifySSL',
    caFile: 'CAFile',
    grpcCaFile: 'GRPCCAFile',
  },
  vault: {
    address: 'Addr',
    createFromRole: 'Role',
    caFile: 'TLSCaFile',
    caPath: 'TLSCaPath',
    certFile: 'TLSCertFile',
    keyFile: 'TLSKeyFile',
  },
};

/** Maps with user-defined keys, which are not renamed. */
const ownKeys: ReadonlySet<string> = new Set([
  'chrootEnv',
  'extraClaims',
  'fingerprint',
  'hostNetwork',
  'hostVolume',
  'httpApiResponseHeaders',
  'meta',
  'options',
  'plugin',
]);

const left: ReadonlySet<string> = new Set([
  'bind',
  'advertised',
  'join',
  'gossipKey',
  'reservedPorts',
  'devConnect',
]);

/** Returns the configuration for /v1/agent/self, with Nomad's field names and secrets redacted. */
export function redactedConfig(config: CompiledConfig, version: { serai: string; nomad: string }): Fields {
  const entries = Object.entries(config).filter(([key]) => !left.has(key));
  const shown = Object.fromEntries(entries.map(([key, value]) => redactedEntry(key, value)));
  return {
    ...shown,
    DevMode: config.dev,
    Version: {
      Revision: '',
      Version: version.nomad,
      VersionPrerelease: '',
      VersionMetadata: `serai.${version.serai}`,
    },
  };
}

/** Formats durations (`…Ms`) as Go does. */
function redactedEntry(key: string, value: unknown): [string, unknown] {
  if (key.endsWith('Ms') && typeof value === 'number') {
    return [goName(key.slice(0, -2)), formatDuration(value * millisecond)];
  }
  if (key.endsWith('Bytes') && !(key in goNames) && typeof value === 'number')
    return [goName(key.slice(0, -5)), value];
  const names = goNamesOf[key];
  if (names) return [goName(key), redactedBlock(value as object, names)];
  // A plugin's configuration keeps its keys at every level.
  if (key === 'config') return ['Config', asWritten(value)];
  return [goName(key), ownKeys.has(key) ? withOwnKeys(value) : redactedValue(value)];
}

/** Unset values become '', which Nomad's `operator debug` requires. */
function redactedBlock(block: object, names: Readonly<Record<string, string>>): Fields {
  const entries = Object.entries(block).map(([key, value]) => {
    const [name, shown] = redactedEntry(key, value);
    return [names[key] ?? name, shown ?? ''] as const;
  });
  return Object.fromEntries(entries);
}

function withOwnKeys(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || value instanceof Map) return redactedValue(value);
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, redactedValue(each)]));
}

function asWritten(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(asWritten);
  if (typeof value !== 'object' || value === null || value instanceof Secret) return redactedValue(value);
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, asWritten(each)]));
}

function goName(key: string): string {
  const known = goNames[key];
  if (known !== undefined) return known;
  return (key.charAt(0).toUpperCase() + key.slice(1))
    .replace(/(Tls|Rpc|Http|Gc|Id|Cpu|Url|Ttl|Ui|Acl|Cni)(?=[A-Z]|$)/g, (word) => word.toUpperCase())
    .replace(/Dir$/, 'Dir');
}

function redactedValue(value: unknown): unknown {
  if (value instanceof Secret) return '<redacted>';
  if (Array.isArray(value)) return value.map(redactedValue);
  if (value instanceof Map)
    return Object.fromEntries(Array.from(value, ([k, v]) => [String(k), redactedValue(v)]));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => redactedEntry(key, each)));
}
