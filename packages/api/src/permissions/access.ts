// SPDX-License-Identifier: MPL-2.0
// The access part of an RPC method's declaration: who may call it, the permissions it needs, its rate class and which
// server serves it. Authorization, rate limiting, auditing and forwarding all read it, and a method without it does not
// compile.

import type { Requirement } from './requirement.ts';

/**
 * Which server serves an RPC. `self`: the one that received it, whatever region the call names. `here`: the same, but
 * within the call's region. `tables`: any server whose copy of the cluster state is as current as the call requires.
 * `leader`: the leader. `leader-or-here`: the leader if it responds, or else the receiving server from its own copy.
 */
export type ServingServer = 'self' | 'here' | 'tables' | 'leader' | 'leader-or-here';

/** The access rules of an RPC method: who may call it, the permission it needs, and how it is limited and audited. */
export interface Access {
  /** The kinds of caller that are allowed. */
  readonly callers: readonly ('anyone' | 'user' | 'client' | 'server')[];
  /** The permission that a user's token needs. `none` if the call reveals nothing sensitive. */
  readonly capability: Requirement;
  /**
   * The namespace that the permission applies to: the request's, the loaded object's, or none. The handler checks an
   * object's namespace with `guard.own`.
   */
  readonly namespace: 'request' | 'object' | 'none';
  /** `*` stands for all namespaces, and the handler filters with `guard.listed`; else `*` is for management tokens only */
  readonly wildcard?: true;
  /** Whether a task's workload identity is sufficient within its own namespace. */
  readonly tasks?: true;
  readonly rate: 'read' | 'list' | 'write' | 'stream';
  /** `rescue` marks calls that operators need to fix a failing audit log, so they do not wait for it. */
  readonly audit: 'none' | 'read' | 'write' | 'rescue';
  /** Defaults to the leader for writes and to any server otherwise. */
  readonly place?: ServingServer;
  /** Whether the call is idempotent, because it reports a state rather than a change. */
  readonly repeatable?: true;
  /** Whether a node may do this to itself without the permission. The handler checks that it is that node. */
  readonly ownNode?: true;
  /** Whether the call binds the calling node to its connection for reverse RPCs. */
  readonly bindsNode?: true;
  /** Whether it may change objects that all regions share, depending on the token or auth method concerned. */
  readonly global?: 'always' | 'by-token' | 'by-auth-method';
  /** It depends on the caller's certificate or connection, so servers pass it on in the request of this method. */
  readonly envelope?: string;
  /** An interactive session. The server sends the heartbeat `{}` as soon as it has authorized the caller. */
  readonly session?: true;
  /** Whether the reply can give a user a secret: always, or if the request sets the named field. See `returnsSecret`. */
  readonly secret?: true | string;
}

/**
 * Returns the access rules of an RPC that reads an object or a list and requires the given ACL permission in the
 * request's namespace.
 */
export const reads = (capability: Requirement, rate: 'read' | 'list' = 'read'): Access => ({
  callers: ['user', 'server'],
  capability,
  namespace: 'request',
  rate,
  audit: 'read',
});
/**
 * Returns the access rules of an RPC that lists the objects of one namespace or, with `*`, of all namespaces in which
 * the caller has the given ACL permission.
 */
export const lists = (capability: Requirement): Access => ({ ...reads(capability, 'list'), wildcard: true });
/**
 * Returns the access rules of an RPC that reads an object by ID and is authorized against that object's namespace
 * instead of the request's.
 */
export const readsObject = (capability: Requirement): Access => ({
  ...reads(capability),
  namespace: 'object',
});
/**
 * Returns the access rules of an RPC that reads objects that belong to no namespace, such as nodes, and requires the
 * given ACL permission.
 */
export const readsShared = (capability: Requirement, rate: 'read' | 'list' = 'read'): Access => ({
  ...reads(capability, rate),
  namespace: 'none',
});
/** Returns the access rules of an RPC that writes and requires the given ACL permission. */
export const writes = (capability: Requirement, namespace: Access['namespace'] = 'request'): Access => ({
  callers: ['user', 'server'],
  capability,
  namespace,
  rate: 'write',
  audit: 'write',
});
/** The access rules of a write RPC that requires a management token. */
export const manages: Access = writes('management', 'none');
/** The access rules of a write RPC that requires a management token and changes objects that all regions share. */
export const globalManagementWrite: Access = { ...manages, global: 'always' };
/**
 * The access rules of an RPC that reads ACL objects: management tokens see everything, and others see only what they
 * hold. The handler enforces this.
 */
export const readsOwnedObjects: Access = { ...reads('holder', 'list'), namespace: 'object' };

/**
 * Returns the access rules of an RPC that a client agent calls for its own node, and that users can't call. The
 * method's `actsFor` identifies that node.
 */
export const clientOnly = (rate: Access['rate']): Access => ({
  callers: ['client', 'server'],
  capability: 'none',
  namespace: 'none',
  rate,
  audit: 'none',
});
/** Extends an RPC's access rules so that tasks may call it with their workload identity, for service discovery. */
export const readsWithTasks = (access: Access): Access => ({ ...access, tasks: true });
/** Marks a write RPC as idempotent and safe to retry, because it reports a state rather than a change. */
export const repeatable = (access: Access): Access => ({ ...access, repeatable: true });
/**
 * Marks an RPC with which a node announces itself: it is safe to retry, and the server associates the connection with
 * that node.
 */
export const bindsNode = (access: Access): Access => ({
  ...repeatable(access),
  bindsNode: true,
});
/** Extends an RPC's access rules so that client agents may call it, for objects that their own allocations need. */
export const readsWithClients = (access: Access): Access => ({
  ...access,
  callers: ['client', ...access.callers],
});

/**
 * Marks a read that can give a user a secret, always or only if the request sets `field`. It ignores a user's
 * `AllowStale`, because a server without a quorum can't know whether the token was revoked.
 */
export const returnsSecret = (access: Access, field?: string): Access => ({
  ...access,
  secret: field ?? true,
});

/** The access rules of a read RPC that requires no ACL token. */
export const open: Access = {
  callers: ['anyone'],
  capability: 'none',
  namespace: 'none',
  rate: 'read',
  audit: 'none',
};
/** The access rules of a write RPC that unauthenticated callers may make, such as a login. */
export const openWrites: Access = { ...open, rate: 'write', audit: 'write' };

/** The access rules of a write RPC that only servers may call, on a user's behalf. */
export const writesFromServers: Access = { ...writes('none', 'none'), callers: ['server'] };
/** The access rules of a read RPC that only servers may call. */
export const betweenServers: Access = { ...open, callers: ['server'], audit: 'read' };
/** The access rules of a write RPC that only servers may call. */
export const writesBetweenServers: Access = { ...betweenServers, rate: 'write', audit: 'write' };

/**
 * Marks an RPC as needed for cluster recovery, so that operators may call it even when the audit log can't be written.
 */
export const rescues = (access: Access): Access => ({ ...access, audit: 'rescue' });
/**
 * Marks an RPC that any server in the requested region serves without forwarding it to the leader, such as one about
 * that server or its peers.
 */
export const here = (access: Access): Access => ({ ...access, place: 'here' });
/**
 * Marks an RPC that the receiving server serves whatever region it names, for callers that don't know the server's
 * region.
 */
export const itself = (access: Access): Access => ({ ...access, place: 'self' });
/** Marks an RPC that the leader must serve because it writes, although its request has the fields of a read. */
export const atLeader = (access: Access): Access => ({ ...access, place: 'leader' });
/** Marks an RPC that a server forwards to a client node, which it looks up in its copy of the cluster state. */
export const toNode = (access: Access): Access => ({ ...access, place: 'tables' });
/**
 * The access rules of an RPC that a client node serves. Only servers may call it, and they have already authorized the
 * original caller.
 */
export const onNode: Access = toNode({ ...open, callers: ['server'] });
