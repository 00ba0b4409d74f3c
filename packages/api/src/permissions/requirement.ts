// SPDX-License-Identifier: MPL-2.0
// The permissions that a call requires, in terms of ACL policies. Each method declares them once. The server enforces
// them, and the reference, the audit log and `acl explain` report them.

/** A capability that an ACL policy can grant on a namespace. */
export type NamespaceCapability =
  | 'list-jobs'
  | 'parse-job'
  | 'read-job'
  | 'submit-job'
  | 'dispatch-job'
  | 'read-logs'
  | 'read-fs'
  | 'alloc-exec'
  | 'alloc-node-exec'
  | 'alloc-lifecycle'
  | 'sentinel-override'
  | 'csi-register-plugin'
  | 'csi-write-volume'
  | 'csi-read-volume'
  | 'csi-list-volume'
  | 'csi-mount-volume'
  | 'host-volume-create'
  | 'host-volume-register'
  | 'host-volume-read'
  | 'host-volume-write'
  | 'host-volume-delete'
  | 'list-scaling-policies'
  | 'read-scaling-policy'
  | 'read-job-scaling'
  | 'scale-job'
  | 'submit-recommendation'
  | 'register-job'
  | 'revert-job'
  | 'deregister-job'
  | 'purge-job'
  | 'evaluate-job'
  | 'plan-job'
  | 'tag-job-version'
  | 'stable-job'
  | 'fail-deployment'
  | 'pause-deployment'
  | 'promote-deployment'
  | 'unblock-deployment'
  | 'cancel-deployment'
  | 'set-alloc-health-deployment'
  | 'gc-allocation'
  | 'pause-allocation'
  | 'force-periodic-job'
  | 'delete-service-registration';
/** A capability that an ACL policy's `operator` block can grant. No `policy` value implies one. */
export type OperatorCapability =
  | 'audit-read'
  | 'snapshot-save'
  | 'keyring-read'
  | 'keyring-rotate'
  | 'keyring-delete'
  | 'license-read';
/** A capability that an ACL policy can grant on variables. */
export type VariableCapability = 'list' | 'read' | 'write' | 'destroy';
/** A capability that an ACL policy can grant on a node pool. */
export type NodePoolCapability = 'read' | 'write' | 'delete';
/** A capability that an ACL policy can grant on a host volume. */
export type HostVolumeCapability = 'mount-readonly' | 'mount-readwrite';
/**
 * The names of the ACL policy blocks that have no label, such as `node`, `agent` and `operator`. Only `plugin` supports
 * `list`. `keyring` is the gossip keyring, to which agent write access also applies unless a `keyring` block overrides
 * it. `sentinel` covers Sentinel policies.
 */
export type Coarse = 'agent' | 'node' | 'operator' | 'quota' | 'plugin' | 'keyring' | 'sentinel';

/**
 * One ACL permission that an RPC or HTTP route requires. `any` is any capability on the namespace, and `none` requires
 * nothing. Node pool and variable permissions refer to an object that only the handler knows, so the handler checks
 * them.
 */
export type Permission =
  | 'none'
  | 'management'
  | 'any'
  | NamespaceCapability
  | `${Coarse}:${'list' | 'read' | 'write'}`
  | `operator:${OperatorCapability}`
  | `node_pool:${NodePoolCapability}`
  | `variables:${VariableCapability}`
  /** Each object type requires the same permission as listing it. */
  | 'by_kind'
  /** Each kind of operation declares what it requires. */
  | 'by_operation'
  /** Allowed for ACL managers and for callers that the object is assigned to. */
  | 'holder'
  /** Requires any capability on a namespace that uses the quota. */
  | 'quota_user'
  /** Requires an ACL token, whatever its policies. */
  | 'any_token';

/** The ACL permissions that an RPC or HTTP route requires: a single one, or any or all of several. */
export type Requirement =
  | Permission
  | { readonly anyOf: readonly Requirement[] }
  | { readonly allOf: readonly Requirement[] };

/** Builds an ACL requirement for an RPC or HTTP route that is met by at least one of several permissions. */
export const anyOf = (...parts: readonly Requirement[]): Requirement => ({ anyOf: parts });
/** Builds an ACL requirement for an RPC or HTTP route that is met only by all of several permissions. */
export const allOf = (...parts: readonly Requirement[]): Requirement => ({ allOf: parts });

/** Descriptions of the requirements that are not policy capabilities. */
const phrases: Partial<Readonly<Record<Permission, string>>> = {
  any: 'any capability on the namespace',
  by_kind: 'what each kind of object needs to be listed',
  by_operation: 'what the kind of operation needs',
  holder: 'management, or being its holder',
  any_token: 'any ACL token',
  quota_user: 'any capability on a namespace that has it',
};

/** Formats a permission requirement for display: `namespace:scale-job or submit-job`. */
export function requirementText(requirement: Requirement): string {
  if (typeof requirement !== 'string') {
    const [parts, word] = 'anyOf' in requirement ? [requirement.anyOf, 'or'] : [requirement.allOf, 'and'];
    // Omit the namespace prefix if the previous part already has it.
    return parts
      .map(requirementText)
      .map((text, at, all) =>
        isOfNamespace(text) && isOfNamespace(all[at - 1] ?? '') ? text.slice(scope.length) : text,
      )
      .join(` ${word} `);
  }
  const phrase = phrases[requirement];
  if (phrase !== undefined) return phrase;
  const isCapability = requirement.includes('-') && !requirement.includes(':');
  return isCapability ? `${scope}${requirement}` : requirement;
}

const scope = 'namespace:';
const isOfNamespace = (text: string): boolean => text.startsWith(scope);
