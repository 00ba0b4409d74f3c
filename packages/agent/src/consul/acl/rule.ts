// SPDX-License-Identifier: MPL-2.0
// Rules of Consul's policies as values.

import type { Level } from './authorizer.ts';

/** The Consul policy resources whose rules take a name: `service "web"`, `service_prefix "we"`. */
export const namedResources = ['service', 'node', 'agent', 'key', 'session', 'event', 'query'] as const;
export type NamedResource = (typeof namedResources)[number];
/** The Consul policy resources whose rules take no name: `operator = "read"`. */
export const wholeResources = ['acl', 'operator', 'keyring', 'mesh', 'peering'] as const;
export type WholeResource = (typeof wholeResources)[number];
export type Resource = NamedResource | WholeResource;

export interface Rule {
  readonly on: Resource;
  /** '' for what is there once */
  readonly name: string;
  /** of everything whose name begins so */
  readonly isPrefix: boolean;
  readonly level: Level;
  /** of a service: who may say which others reach it */
  readonly intentions?: Level;
  /** for explanations: `service_prefix "we"` */
  readonly block: string;
  /** from 1; 0 for what nobody wrote */
  readonly line: number;
}

/** A named set of catalog ACL rules: a parsed policy, or the rules of a service or node identity. */
export interface Rights {
  /** of the policy */
  readonly name: string;
  readonly rules: readonly Rule[];
}

export interface ParsedRights extends Rights {
  /** what matches something else than its author will have meant */
  readonly warnings: readonly string[];
}
