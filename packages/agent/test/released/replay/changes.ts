// SPDX-License-Identifier: MPL-2.0
// The differences from recorded releases that are intended.

/** `pattern` matches the replay's report: `version: command line: difference`. */
export const changes: readonly { readonly pattern: RegExp; readonly reason: string }[] = [
  {
    pattern: /^0\.[12]\.0: = job inspect .* scoped: output is "prod/,
    reason: "Since 0.3.0 the job file's namespace overrides NOMAD_NAMESPACE, with a warning.",
  },
  {
    pattern: /^0\.[12]\.0: = job run -output -namespace=staging -: output\.Job\.Namespace /,
    reason: 'Since 0.3.0 it prints the namespace that would be submitted, with a warning.',
  },
  {
    pattern: /^0\.[12]\.0: = var get -item=key piped: output is "from standard input"/,
    reason: 'Since 0.3.0 `key=-` reads piped input.',
  },
  {
    pattern: /^0\.[12]\.0: ca status: no longer prints Certificates live$/,
    reason: '0.3.0 renamed the label.',
  },
  {
    pattern: /^0\.[12]\.0: job restart .* spare: no longer writes to /,
    reason: 'Since 0.3.0 the servers restart the allocations of a service.',
  },
  {
    pattern: /^0\.[12]\.0: config validate .*: exits with 1, not 0: .*The agent would not start/s,
    reason: 'Since 0.3.0 it also checks the files and the data directory that the agent needs.',
  },
  {
    pattern: /^0\.2\.0: consul acl bootstrap -token=unknown: exits with 1/,
    reason: "Security: bootstrapping the catalog needs the region's management token.",
  },
  {
    pattern: /^0\.2\.0: consul members -segment=a: exits with 1/,
    reason: 'Network segments are not supported, and 0.2.0 ignored the flag.',
  },
  {
    pattern: /^0\.[123]\.0: operator gossip keyring rotate: no longer writes to \/v1\/agent\/keyring\//,
    reason: 'Security: the servers rotate the key themselves, and send it over mTLS.',
  },
  {
    pattern: /^0\.4\.0: compose run -detach .*: exits with 0, not 125/,
    reason: 'As in Docker Compose, a run no longer needs an earlier `up`.',
  },
];
