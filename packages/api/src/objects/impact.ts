// SPDX-License-Identifier: MPL-2.0
// A preview of what a drain, stop or restart would affect. Not in Nomad.

import { bool, int, list, opt, type Static, str, struct } from '../schema.ts';

/** An allocation that a drain, stop or restart would affect, and what would happen to it. */
export const ImpactAllocation = struct('ImpactAllocation', {
  ID: str,
  Namespace: str,
  JobID: str,
  Group: str,
  NodeID: str,
  NodeName: str,
  /** `moves` (to another node), `waits` (no other node fits), `ends` or `restarts`. */
  Fate: str,
  /** The node where it would fit now, or '' if the caller may not read nodes. */
  To: str,
  Why: str,
  /** The number of failing instances of its group, if a drain waits for them before it stops this one. */
  WaitsForFailing: opt(int),
  /** Whether a drain that is under way keeps it running until another node has capacity for it. */
  WaitsForRoom: opt(bool),
  /** Whether it has a member of a replicated volume, which stays on its node. */
  Replicated: opt(bool),
  /** Whether it is a service's only instance, which a drain stops before its replacement starts. */
  StopsFirst: opt(bool),
});
/** An allocation that a drain, stop or restart would affect, and what would happen to it. */
export interface ImpactAllocation extends Static<typeof ImpactAllocation> {}

/** A service that a drain, stop or restart would affect, with its remaining instances. */
export const ImpactService = struct('ImpactService', {
  Namespace: str,
  Name: str,
  /** The numbers of registered instances and of unaffected instances that are serving. */
  Instances: int,
  Left: int,
});

/** The allocations and services that a drain, stop or restart would affect. */
export const Impact = struct('Impact', {
  Allocations: list(ImpactAllocation),
  Services: list(ImpactService),
  /** The number of allocations of jobs that the caller may not read. */
  Hidden: int,
  /** For the stop of a job: the ingress routes of other jobs that need its middlewares or authentication server. */
  ClosedRoutes: opt(list(str)),
  /** For a drain: whether the node's machine is the region's only server, and its only ingress that is up. */
  OnlyServer: opt(bool),
  OnlyIngress: opt(bool),
});
/** The allocations and services that a drain, stop or restart would affect. */
export interface Impact extends Static<typeof Impact> {}

/** The fields that name a deletion or a write of an object. */
export const changeFields = {
  /** `namespace`, `node-pool`, `policy`, `role`, `auth-method`, `binding-rule`, `token`, `user` or `sentinel`. */
  Kind: str,
  Name: str,
  /** The object to write, as JSON. '' for a deletion. */
  Spec: str,
  /**
   * Whether the deletion also removes what it would otherwise keep. Without it, a namespace, policy, role or auth method is
   * still previewed as the CLI and the web UI delete it: with its references.
   */
  Cascade: bool,
  /** For a person's cascade: whether full access is assumed, whatever the servers have on record. */
  FullAccess: opt(bool),
} as const;

/** A deletion or a write whose impact is previewed. */
export const ProposedChange = struct('ProposedChange', changeFields);
/** A deletion or a write whose impact is previewed. */
export interface ProposedChange extends Static<typeof ProposedChange> {}

/** What a deletion or a write would do besides the obvious, as one line for each kind of object or setting. */
export const ChangeImpact = struct('ChangeImpact', {
  /** What is deleted with it. */
  Removed: list(str),
  /** What keeps referring to a deleted object, or to the name of a new one. */
  Kept: list(str),
  /** What prevents the deletion. */
  InUse: list(str),
  /** The restrictions that the write lifts. */
  Weakened: list(str),
  /** The connections that running jobs lose by the write. */
  CutOff: opt(list(str)),
  /** Set if a deletion removes more than its request names: not only the object's contents, and links to it. */
  RemovesOthers: opt(bool),
  /** For a person: the secrets that they could read, which only the operator can replace. */
  Exposed: opt(list(str)),
  /** For a person: the namespaces whose tasks' credentials they could copy. */
  ExposedNamespaces: opt(list(str)),
  /** The number of running tasks that restart, because their workload identities are replaced. */
  Restarts: opt(int),
  /** Whether an earlier deletion has removed the object and all that can be removed with it in the cluster. */
  AlreadyDeleted: opt(bool),
  /** For a namespace or a person: the auth methods through which the affected jobs log in to Vault. */
  VaultMounts: opt(list(str)),
  /** The address of that Vault, as the servers have it. */
  VaultAddress: opt(str),
  /** For a person: what the servers don't know about their past access. */
  MissingHistory: opt(str),
  /** The latest operation that off-boards this namespace or person. */
  OperationID: opt(str),
});
/** What a deletion or a write would do besides the obvious. */
export interface ChangeImpact extends Static<typeof ChangeImpact> {}

/** Whether a change loses or weakens something that its request doesn't name, so that a script must accept that too. */
export const needsConsent = (impact: ChangeImpact, { Spec }: Pick<ProposedChange, 'Spec'>): boolean =>
  Boolean(
    impact.Weakened?.length ||
      impact.CutOff?.length ||
      (Spec === '' ? impact.RemovesOthers : impact.Kept?.length),
  );
