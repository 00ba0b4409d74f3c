// SPDX-License-Identifier: MPL-2.0
// The external data that templates read.

/** One piece of external data that a template reads. The part of `kind` before the dot names its source. */
export type Dependency =
  /** `nomadVar`, `nomadVarExists`: a `Variable` of the API; null: there is none. Region '': the task's own */
  | {
      readonly kind: 'nomad.var';
      readonly path: string;
      readonly namespace: string;
      readonly region: string;
    }
  /** `nomadVarList`: `VariableMetadata[]`; namespace `*`: all */
  | {
      readonly kind: 'nomad.vars';
      readonly prefix: string;
      readonly namespace: string;
      readonly region: string;
    }
  /** `nomadService`: `ServiceRegistration[]`; choose: `<count>|<key>`, or '' for all */
  | {
      readonly kind: 'nomad.service';
      readonly name: string;
      readonly tag: string;
      readonly region: string;
      readonly choose: string;
    }
  /** `nomadServices`: `{ ServiceName, Tags }[]` */
  | { readonly kind: 'nomad.services'; readonly region: string }
  /** `file`: its content, as a `Uint8Array` */
  | { readonly kind: 'local.file'; readonly path: string }
  /** `secret` with a path: a `VaultSecret`; null: nothing is there. The path may end in `?version=2` */
  | { readonly kind: 'vault.read'; readonly path: string }
  /** `secret` with `key=value`: the `VaultSecret` that the write returned */
  | { readonly kind: 'vault.write'; readonly path: string; readonly data: Readonly<Record<string, string>> }
  /** `secrets`: `string[]` */
  | { readonly kind: 'vault.list'; readonly path: string }
  /** `pkiCert`: a `VaultCertificate`, which is reused across renderings while it is valid */
  | { readonly kind: 'vault.pki'; readonly path: string; readonly data: Readonly<Record<string, string>> }
  /** Catalog and KV functions. `query` is the argument as written in the template. */
  | { readonly kind: `consul.${ConsulQuery}`; readonly query: string };

/** The kinds of Consul catalog and KV lookups that a task's template can make, such as `key`, `service` or `nodes`. */
export type ConsulQuery =
  /** `key`, `keyExists`, `keyOrDefault`: a text; null: there is none */
  | 'key'
  /** `ls`, `tree`, …: `ConsulKeyPair[]` below a prefix */
  | 'keys'
  /** `service`: objects with the fields that consul-template documents, as for all that follow */
  | 'service'
  | 'connect'
  | 'services'
  | 'node'
  | 'nodes'
  | 'datacenters'
  | 'ca-roots'
  | 'ca-leaf';

/** The name of a system that task templates read data from: Nomad, Vault, Consul or the local host. */
export type SourceName = 'nomad' | 'local' | 'vault' | 'consul';

/** A Vault response as the template function `secret` returns it, with consul-template's field names. */
export interface VaultSecret {
  readonly RequestID: string;
  /** Empty if the secret has no lease. */
  readonly LeaseID: string;
  /** seconds */
  readonly LeaseDuration: number;
  readonly Renewable: boolean;
  readonly Data: Readonly<Record<string, unknown>> | null;
  /** `Data` as JSON, if it has numbers that JavaScript would change, such as `1.10`. */
  readonly DataJson?: string;
  readonly Warnings: readonly string[] | null;
  readonly Auth: Readonly<Record<string, unknown>> | null;
  readonly WrapInfo: Readonly<Record<string, unknown>> | null;
}

/** A certificate issued by Vault, with its private key and CA, each in PEM format. */
export interface VaultCertificate {
  readonly Cert: string;
  readonly Key: string;
  readonly CA: string;
  /** The issuing CA and those above it. */
  readonly CAChain: readonly string[];
}

/** A KV entry as the template functions `ls` and `tree` return it. */
export interface ConsulKeyPair {
  /** The path without the queried prefix. */
  readonly Key: string;
  readonly Value: string;
  readonly Path: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
  readonly LockIndex: number;
  readonly Flags: number;
  readonly Session: string;
}

/** Returns the system (Nomad, Vault, Consul or local) that provides a piece of data that a template reads. */
export function dependencySource({ kind }: Dependency): SourceName {
  return kind.slice(0, kind.indexOf('.')) as SourceName;
}

/**
 * Returns a canonical key for a piece of external data that a template reads. Dependencies with equal keys share one
 * watch.
 */
export function dependencyKey(dependency: Dependency): string {
  const fields = 'data' in dependency ? { ...dependency, data: sortedEntries(dependency.data) } : dependency;
  return JSON.stringify(sortedEntries(fields));
}

function sortedEntries(record: object): [string, unknown][] {
  return Object.entries(record).sort(([a], [b]) => (a < b ? -1 : 1));
}
