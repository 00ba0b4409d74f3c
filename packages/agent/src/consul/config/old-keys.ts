// SPDX-License-Identifier: MPL-2.0
// Deprecated Consul configuration keys and their current names.

import { isPlainObject, type Plain, type PlainObject } from './read.ts';

/** `tls.defaults.ca_file` and the like; a value under the new name wins. */
const moved: Readonly<Record<string, string>> = {
  ca_file: 'tls.defaults.ca_file',
  ca_path: 'tls.defaults.ca_path',
  cert_file: 'tls.defaults.cert_file',
  key_file: 'tls.defaults.key_file',
  tls_min_version: 'tls.defaults.tls_min_version',
  tls_cipher_suites: 'tls.defaults.tls_cipher_suites',
  verify_outgoing: 'tls.defaults.verify_outgoing',
  verify_incoming: 'tls.defaults.verify_incoming',
  verify_incoming_https: 'tls.https.verify_incoming',
  verify_incoming_rpc: 'tls.internal_rpc.verify_incoming',
  verify_server_hostname: 'tls.internal_rpc.verify_server_hostname',
  start_join: 'retry_join',
  ui: 'ui_config.enabled',
  ui_dir: 'ui_config.dir',
  ui_content_path: 'ui_config.content_path',
  acl_datacenter: 'primary_datacenter',
  acl_default_policy: 'acl.default_policy',
  acl_down_policy: 'acl.down_policy',
  acl_ttl: 'acl.token_ttl',
  acl_token: 'acl.tokens.default',
  acl_agent_token: 'acl.tokens.agent',
  acl_agent_master_token: 'acl.tokens.agent_recovery',
  acl_master_token: 'acl.tokens.initial_management',
  acl_replication_token: 'acl.tokens.replication',
  'acl.tokens.master': 'acl.tokens.initial_management',
  'acl.tokens.agent_master': 'acl.tokens.agent_recovery',
};

type Mutable = { [key: string]: Plain | Mutable };

/** Moves the values of deprecated Consul configuration keys to their current names, with a warning for each. */
export function currentKeys(config: PlainObject, warn: (text: string) => void): PlainObject {
  const result = structuredClone(config) as Mutable;
  for (const [old, current] of Object.entries(moved)) {
    const value = take(result, old.split('.'));
    if (value === undefined) continue;
    warn(`The '${old}' field is deprecated. Use the '${current}' field instead.`);
    put(result, current.split('.'), value);
    // Setting `acl_datacenter` used to enable ACLs.
    if (old === 'acl_datacenter') put(result, ['acl', 'enabled'], true);
  }
  return result as PlainObject;
}

function take(object: Mutable, [key = '', ...rest]: readonly string[]): Plain | undefined {
  const value = object[key] as Plain | undefined;
  if (rest.length > 0) return isPlainObject(value) ? take(value as Mutable, rest) : undefined;
  if (Object.hasOwn(object, key)) delete object[key];
  return value;
}

function put(object: Mutable, [key = '', ...rest]: readonly string[], value: Plain): void {
  const before = object[key] as Plain | undefined;
  if (rest.length > 0) {
    const inner = isPlainObject(before) ? (before as Mutable) : {};
    object[key] = inner;
    put(inner, rest, value);
  } else if (Array.isArray(before) && Array.isArray(value)) object[key] = [...before, ...value];
  else if (before === undefined) object[key] = value;
}
