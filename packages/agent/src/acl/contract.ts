// SPDX-License-Identifier: MPL-2.0
// The ACL interface for the rest of the agent: actions, decisions and their explanations.

import type {
  Coarse,
  HostVolumeCapability,
  NamespaceCapability,
  NodePoolCapability,
  OperatorCapability,
  VariableCapability,
} from '@serai/api';

export type { Coarse, HostVolumeCapability, NamespaceCapability, NodePoolCapability, VariableCapability };

/**
 * An operation for the ACL system to authorize: a capability on a resource, named as it was loaded from the state. `*`
 * as a namespace or variable path means any, which tests whether there is something to list. Listed objects are then
 * authorized one by one.
 */
export type Action =
  | { readonly on: 'namespace'; readonly namespace: string; readonly capability: NamespaceCapability }
  /** Any capability in the namespace, which is enough to see that it exists. */
  | { readonly on: 'any-of-namespace'; readonly namespace: string }
  | {
      readonly on: 'variable';
      readonly namespace: string;
      readonly path: string;
      readonly capability: VariableCapability;
    }
  | { readonly on: 'node-pool'; readonly name: string; readonly capability: NodePoolCapability }
  | { readonly on: 'host-volume'; readonly name: string; readonly capability: HostVolumeCapability }
  | { readonly on: Coarse; readonly access: 'list' | 'read' | 'write' | OperatorCapability }
  /** Requires a management token. */
  | { readonly on: 'management' };

/** An ACL decision on whether an action is allowed, with its explanation. */
export interface Decision {
  readonly allowed: boolean;
  /** The required permission, such as `submit-job on namespace "prod"`. */
  readonly needed: string;
  /** The deciding rule and its policy. Undefined if no rule matches, which denies the action. */
  readonly rule:
    | {
        readonly policy: string;
        readonly block: string;
        readonly line: number;
        readonly grants: readonly string[];
      }
    | undefined;
  /**
   * A policy that would allow the action, or a comment naming the deny rule to remove. For an action on one object, it
   * removes no other permission. Empty if the action is allowed or requires a management token.
   */
  readonly remedy: string;
}

/** The compiled permissions of one identity. Every identity has one, even if it denies everything. */
export interface Acl {
  readonly management: boolean;
  /** The hot path: no allocation, no explanation. */
  allows(action: Action): boolean;
  explain(action: Action): Decision;
  /** Returns the only namespaces in which it can have one of these capabilities, or undefined if that may be any. */
  namespacesWith?(capabilities: readonly NamespaceCapability[]): string[] | undefined;
}
