// SPDX-License-Identifier: MPL-2.0
// The blocks acl, tls, audit, keyring, sentinel.

import {
  block,
  choice,
  duration,
  flag,
  integer,
  named,
  type Shape,
  secret,
  stringList,
  text,
} from './field.ts';

const second = 1000;
const minute = 60 * second;
const hour = 60 * minute;

/**
 * Security settings, such as `acl.enabled`, that an agent refuses to start without once they have been on, unless
 * `allow_security_downgrade` lists them.
 */
export const protectionKeys = [
  'acl.enabled',
  'tls.http',
  'tls.rpc',
  'tls.verify_server_hostname',
  'tls.verify_https_client',
  'catalog.acl.enabled',
  'catalog.acl.default_policy',
] as const;
/** A security setting that can only be turned off again with `allow_security_downgrade`. */
export type Protection = (typeof protectionKeys)[number];

/**
 * The agent settings that decide which tasks a machine accepts. `allow_security_downgrade` confirms a change to one that
 * comes with other configuration files, or that makes a client a server.
 */
export const workloadKeys = [
  'client.enabled',
  'client.node_pool',
  'plugin.raw_exec.enabled',
  'server.enabled',
] as const;
/** An agent setting that decides which tasks a machine accepts. */
export type WorkloadKey = (typeof workloadKeys)[number];

/** The schema of the `acl` configuration block. */
export const acl = {
  enabled: flag(false),
  token_ttl: duration(30 * second),
  policy_ttl: duration(30 * second),
  role_ttl: duration(30 * second),
  replication_token: secret(),
  token_min_expiration_ttl: duration(minute),
  /** Nomad's default is a day. A month is a common need, and non-expiring tokens are allowed anyway. */
  token_max_expiration_ttl: duration(720 * hour),
  /** Not in Nomad, where secrets are always readable. Terraform needs to read them back. */
  token_secrets_readable: flag(false),
  /** These two are Consul's. */
  default_policy: text('', {
    check: (each) =>
      each === 'deny' || each === ''
        ? undefined
        : 'must be "deny": with ACLs enabled, anything that no policy allows is denied. To allow unauthenticated access, use the policy named anonymous',
    notice: () =>
      'Nomad has no acl.default_policy (it is a Consul option). With acl.enabled = true, anything that no policy allows is already denied. Remove it.',
  }),
  enable_token_persistence: flag(false, {
    notice: () =>
      'Nomad has no acl.enable_token_persistence (it is a Consul option). The servers always store tokens. Remove it.',
  }),
} satisfies Shape;

/** The schema of the `tls` configuration block. */
export const tls = {
  http: flag(false),
  rpc: flag(false),
  ca_file: text(''),
  cert_file: text(''),
  key_file: text(''),
  verify_server_hostname: flag(false),
  verify_https_client: flag(false),
  rpc_upgrade_mode: flag(false),
  tls_cipher_suites: text(''),
  tls_min_version: choice(['tls10', 'tls11', 'tls12', 'tls13'], 'tls12'),
  tls_prefer_server_cipher_suites: flag(false, {
    notice: () => 'tls.tls_prefer_server_cipher_suites has no effect since Nomad 1.9. Remove it.',
  }),
  /** Serai extension: certificates are issued by the region's own CA. */
  auto: flag(false),
  /** Serai extension: lifetime of the certificates that the servers issue. */
  leaf_ttl: duration(72 * hour),
  /** Not Nomad's: path of Vault's PKI engine whose CA signs that of the region. */
  vault_pki: text(''),
  /** Not Nomad's: file with the join token by which this agent gets its first certificate. */
  join_token_file: text(''),
} satisfies Shape;

const facility = /^(KERN|USER|MAIL|DAEMON|AUTH|SYSLOG|LPR|NEWS|UUCP|CRON|AUTHPRIV|FTP|LOCAL[0-7])$/i;

/** The schema of an `audit.sink` configuration block. */
export const auditSink = {
  /** Nomad has `file` only. */
  type: choice(['file', 'syslog', 'stdout'], 'file'),
  /** '': enforced, except for syslog */
  delivery_guarantee: choice(['enforced', 'best-effort'], ''),
  format: choice(['json'], 'json'),
  /** '' : below data_dir */
  path: text(''),
  mode: text('0600', {
    check: (each) => (/^0?[0-7]{3}$/.test(each) ? undefined : 'must be an octal file mode, e.g. "0600"'),
  }),
  rotate_bytes: integer(0),
  rotate_duration: duration(24 * hour),
  rotate_max_files: integer(0),
  /** For type syslog, which Nomad doesn't have. */
  facility: text('LOCAL0', {
    check: (each) => (facility.test(each) ? undefined : 'must be a syslog facility, e.g. "LOCAL0"'),
  }),
  /** '' : the one of this machine */
  socket: text(''),
} satisfies Shape;

const auditFilter = {
  type: choice(['HTTPEvent'], 'HTTPEvent'),
  endpoints: stringList(),
  stages: stringList(),
  operations: stringList(),
} satisfies Shape;

/** The schema of the `audit` configuration block. */
export const audit = {
  enabled: flag(false, { explicit: true }),
  /** This and the next two are not in Nomad. */
  requests: choice(['all', 'evidence'], 'all'),
  retention: duration(365 * 24 * hour, {
    check: (each) => (each >= 24 * hour ? undefined : 'must be at least "24h"'),
  }),
  /** 0: a tenth of the file system */
  retention_bytes: integer(0),
  sink: named(auditSink),
  filter: named(auditFilter),
} satisfies Shape;

/** The schema of the `sentinel` configuration block. */
export const sentinel = {
  import: named({ path: text(''), args: stringList() }),
  additional_enabled_modules: stringList(),
} satisfies Shape;

/** The schema of a `keyring` block, with the keys of all providers: aead, awskms, azurekeyvault, gcpckms, transit. */
export const keyring = {
  name: text(''),
  active: flag(false, { explicit: true }),
  region: text(''),
  access_key: secret(),
  secret_key: secret(),
  session_token: secret(),
  kms_key_id: text(''),
  endpoint: text(''),
  tenant_id: text(''),
  client_id: text(''),
  client_secret: secret(),
  environment: text(''),
  vault_name: text(''),
  key_name: text(''),
  resource: text(''),
  credentials: text(''),
  project: text(''),
  key_ring: text(''),
  crypto_key: text(''),
  address: text(''),
  token: secret(),
  mount_path: text(''),
  namespace: text(''),
  disable_renewal: text(''),
  tls_ca_cert: text(''),
  tls_client_cert: text(''),
  tls_client_key: text(''),
  tls_server_name: text(''),
  tls_skip_verify: text(''),
} satisfies Shape;

/** The schema of the agent configuration's `reporting` block, which is Nomad's license reporting. */
export const reporting = {
  address: text(''),
  export_interval: duration(15 * minute),
  snapshot_retention_time: duration(0),
  disable_product_usage_reporting: flag(false),
  license: block({ enabled: flag(true) }),
} satisfies Shape;
