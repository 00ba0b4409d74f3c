// SPDX-License-Identifier: MPL-2.0
// The ACL interface for the rest of the agent: actions, decisions and their explanations.

import type {
  Coarse,
  HostVolumeCapability,
  NamespaceCapability,
  NodePoolCapability,
  VariableCapability,
} from '@serai/api';

export type { Coarse, HostVolumeCapability, NamespaceCapability, NodePoolCapability, VariableCapability };

/**
 * An operation to authorize, on the object as it was loaded. `*` as a namespace or variable path means any, which tests
 * whether there is something to list. Listed objects are then authorized one by one.
 */
export type Action =
  | { readonly on: 'namespace'; readonly namespace: string; readonly capability: NamespaceCapability }
  /** whether anything at all may be done in the namespace: to see that it exists */
  | { readonly on: 'any-of-namespace'; readonly namespace: string }
  | {
      readonly on: 'variable';
      readonly namespace: string;
      readonly path: string;
      readonly capability: VariableCapability;
    }
  | { readonly on: 'node-pool'; readonly name: string; readonly capability: NodePoolCapability }
  | { readonly on: 'host-volume'; readonly name: string; readonly capability: HostVolumeCapability }
  | { readonly on: Coarse; readonly access: 'list' | 'read' | 'write' }
  /** only a management token may */
  | { readonly on: 'management' };

export interface Decision {
  readonly allowed: boolean;
  /** what the action needs, in the words of a policy: `submit-job on namespace "prod"` */
  readonly needed: string;
  /** the rule that decided, with its policy; undefined: no rule speaks of it, so it is refused */
  readonly rule:
    | {
        readonly policy: string;
        readonly block: string;
        readonly line: number;
        readonly grants: readonly string[];
      }
    | undefined;
  /**
   * A policy that would allow it when it is added; for an action on one object it takes nothing else away. Where a rule
   * denies, a comment that says what to remove. '' when it is allowed, or when only a management token may.
   */
  readonly remedy: string;
}

/** The compiled permissions of one identity. Every identity has one, even if it denies everything. */
export interface Acl {
  readonly management: boolean;
  /** The hot path: no allocation, no explanation. */
  allows(action: Action): boolean;
  explain(action: Action): Decision;
}
