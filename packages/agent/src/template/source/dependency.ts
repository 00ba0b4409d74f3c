// SPDX-License-Identifier: MPL-2.0
// What a template asks for outside of itself. The part of `kind` before the dot names the source that answers.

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
  /** `secret` with `key=value`: a `VaultSecret` that the write was answered with */
  | { readonly kind: 'vault.write'; readonly path: string; readonly data: Readonly<Record<string, string>> }
  /** `secrets`: `string[]` */
  | { readonly kind: 'vault.list'; readonly path: string }
  /** `pkiCert`: a `VaultCertificate`; kept for as long as it is good, also when the template is rendered again */
  | { readonly kind: 'vault.pki'; readonly path: string; readonly data: Readonly<Record<string, string>> }
  /** functions of the catalog: what is asked, as written in the template */
  | { readonly kind: `consul.${ConsulQuery}`; readonly query: string };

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

export type SourceName = 'nomad' | 'local' | 'vault' | 'consul';

/** What `secret` gives, by the names that templates use. Numbers in `Data` are best kept as a reader of JSON gives them. */
export interface VaultSecret {
  readonly RequestID: string;
  /** '': it does not end */
  readonly LeaseID: string;
  /** seconds */
  readonly LeaseDuration: number;
  readonly Renewable: boolean;
  readonly Data: Readonly<Record<string, unknown>> | null;
  readonly Warnings: readonly string[] | null;
  readonly Auth: Readonly<Record<string, unknown>> | null;
  readonly WrapInfo: Readonly<Record<string, unknown>> | null;
}

/** PEM texts */
export interface VaultCertificate {
  readonly Cert: string;
  readonly Key: string;
  readonly CA: string;
}

export interface ConsulKeyPair {
  /** without the prefix that was asked for */
  readonly Key: string;
  readonly Value: string;
  readonly Path: string;
}

export function sourceOf({ kind }: Dependency): SourceName {
  return kind.slice(0, kind.indexOf('.')) as SourceName;
}

/** The same for all that are answered by one watch. */
export function keyOf(dependency: Dependency): string {
  return JSON.stringify(Object.entries(dependency).sort(([a], [b]) => (a < b ? -1 : 1)));
}
