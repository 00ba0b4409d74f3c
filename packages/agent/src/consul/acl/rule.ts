// SPDX-License-Identifier: MPL-2.0
// The types of parsed Consul ACL rules.

import type { AccessLevel } from './authorizer.ts';

/** The Consul policy resources whose rules take a name: `service "web"`, `service_prefix "we"`. */
export const namedResources = ['service', 'node', 'agent', 'key', 'session', 'event', 'query'] as const;
/** A Consul ACL resource type whose rules apply to a name or prefix. */
export type NamedResource = (typeof namedResources)[number];
/** The Consul policy resources whose rules take no name: `operator = "read"`. */
export const unnamedResources = ['acl', 'operator', 'keyring', 'mesh', 'peering'] as const;
/** A Consul ACL resource type whose rule takes no name. */
export type UnnamedResource = (typeof unnamedResources)[number];
/** A type of resource that a Consul ACL rule applies to. */
export type Resource = NamedResource | UnnamedResource;

/** One rule of a Consul ACL policy, such as `service_prefix "web" { policy = "read" }`. */
export interface Rule {
  readonly on: Resource;
  /** '' for resources without names, such as `operator`. */
  readonly name: string;
  /** Whether `name` is a prefix rather than an exact name. */
  readonly isPrefix: boolean;
  readonly level: AccessLevel;
  /** For a service, the access level on its intentions. */
  readonly intentions?: AccessLevel;
  /** The rule as shown in explanations, such as `service_prefix "we"`. */
  readonly block: string;
  /** The line in the policy, from 1. It is 0 for built-in rules. */
  readonly line: number;
}

/** A named set of catalog ACL rules: a parsed policy, or the rules of a service or node identity. */
export interface ConsulRuleSet {
  /** The name of the policy or identity. */
  readonly name: string;
  readonly rules: readonly Rule[];
}

/** A parsed Consul ACL policy with its lint warnings. */
export interface ParsedConsulPolicy extends ConsulRuleSet {
  /** Warnings about rules that probably do not match what was intended. */
  readonly warnings: readonly string[];
}
