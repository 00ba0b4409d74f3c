// SPDX-License-Identifier: MPL-2.0
// The `catalog` block, which configures this agent's Consul-compatible HTTP API and DNS. Not in Nomad.

import { catalogAcl } from './catalog-acl.ts';
import { catalogDns } from './catalog-dns.ts';
import { between, block, flag, integer, type Shape, stringList, stringMap, text } from './field.ts';

/** -1: off */
const port = between(-1, 65_535);

/**
 * The schema of the agent configuration's `catalog` block, which sets up the built-in Consul-compatible service
 * catalog, its HTTP API and DNS.
 */
export const catalog = {
  enabled: flag(false),
  /** Ignores the `consul` block, so that a migrated Nomad client uses the catalog without an edit of its files. */
  replace_consul: flag(false),
  /** Allows script checks, including those registered through the API. */
  enable_script_checks: flag(false),
  /** Allows script checks from configuration files only. */
  enable_local_script_checks: flag(false),
  /** Serves a read-only status page at /ui/ of the catalog's HTTP ports. */
  ui: flag(false),
  /** Space-separated bind addresses; '': loopback only. */
  addresses: block({ http: text(''), https: text(''), dns: text('') }),
  ports: block({
    http: integer(8500, { explicit: true, check: port }),
    /** Requires an agent certificate (tls.http). */
    https: integer(8501, { explicit: true, check: port }),
    dns: integer(8600, { explicit: true, check: port }),
  }),
  http_config: block({
    /** Path prefixes that are blocked for everyone, such as "/v1/agent". */
    block_endpoints: stringList(),
    /** Networks from which writes are allowed. Default: all. */
    allow_write_http_from: stringList(),
  }),
  /** Metadata of this agent's node in the catalog, beside that of its client. */
  node_meta: stringMap(),
  domain: text('consul'),
  /** An additional DNS domain. */
  alt_domain: text(''),
  /** DNS servers for names of other domains */
  recursors: stringList(),
  dns_config: block(catalogDns),
  acl: block(catalogAcl),
  /** The service mesh. Only servers read it. */
  connect: block({
    enabled: flag(true),
    /** Sets the trust domain, `<cluster_id>.consul`, of a mesh CA that does not exist yet. */
    cluster_id: text('', {
      check: (id) =>
        /^([0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})?$/.test(id) ? undefined : 'must be a UUID in lowercase',
    }),
  }),
} satisfies Shape;
