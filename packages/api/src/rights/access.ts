// SPDX-License-Identifier: MPL-2.0
// The other half of a method's declaration: who may call it, what it needs, how it counts, and which server answers it.
// Authorization, rate limits, audit and forwarding read this; a method without it does not compile.

import type { Requirement } from './requirement.ts';

/**
 * `self`: the server that was asked, whatever region the call names. `here`: the same, in the region of the call. `tables`: any, once its tables are as new as the call asks for.
 * `leader`: the one that writes.
 */
export type Place = 'self' | 'here' | 'tables' | 'leader';

export interface Access {
  /** who may call at all */
  readonly callers: readonly ('anyone' | 'user' | 'client' | 'server')[];
  /** what a user's token must allow; `none` where the call reveals nothing worth protecting */
  readonly capability: Requirement;
  /**
   * Of which namespace: the request's, the loaded object's, or of none. That of an object the handler asks for, with
   * `guard.own`.
   */
  readonly namespace: 'request' | 'object' | 'none';
  /** `*` stands for all namespaces, and the handler filters with `guard.listed`; else `*` is for management tokens only */
  readonly wildcard?: true;
  /** a task may ask this of its own namespace by its identity alone */
  readonly tasks?: true;
  readonly rate: 'read' | 'list' | 'write' | 'stream';
  /** `rescue`: by it operators find and mend what keeps the log from being written, so it does not wait for the log */
  readonly audit: 'none' | 'read' | 'write' | 'rescue';
  /** missing: the leader for what writes, any server for the rest */
  readonly place?: Place;
  /** It says how something is, not what to change: done twice it does no harm. */
  readonly repeatable?: true;
  /** A node may do it to itself without the right; the handler looks whether it is the one. */
  readonly ownNode?: true;
  /** After it the node at the other end can be called back, whoever answered. */
  readonly bindsNode?: true;
  /** It changes what all regions have in common, or may: by the token or the auth method that it is about. */
  readonly global?: 'always' | 'by-token' | 'by-auth-method';
  /** It depends on the caller's certificate or connection, so servers pass it on in the request of this method. */
  readonly envelope?: string;
  /** An interactive session. The server sends the heartbeat `{}` as soon as it has authorized the caller. */
  readonly session?: true;
}

/** Reads of one object or of a list in a namespace. */
export const reads = (capability: Requirement, rate: 'read' | 'list' = 'read'): Access => ({
  callers: ['user', 'server'],
  capability,
  namespace: 'request',
  rate,
  audit: 'read',
});
/** Lists of a namespace, or of all that the caller may see. */
export const lists = (capability: Requirement): Access => ({ ...reads(capability, 'list'), wildcard: true });
/** Reads of an object that is found by its id alone: its own namespace counts. */
export const readsObject = (capability: Requirement): Access => ({
  ...reads(capability),
  namespace: 'object',
});
/** Reads of what belongs to no namespace. */
export const readsShared = (capability: Requirement, rate: 'read' | 'list' = 'read'): Access => ({
  ...reads(capability, rate),
  namespace: 'none',
});
export const writes = (capability: Requirement, namespace: Access['namespace'] = 'request'): Access => ({
  callers: ['user', 'server'],
  capability,
  namespace,
  rate: 'write',
  audit: 'write',
});
/** For whoever manages the region. */
export const manages: Access = writes('management', 'none');
/** What all regions have in common. */
export const managesAll: Access = { ...manages, global: 'always' };
/** Who manages access control sees all, everybody else what he holds: the handlers ask. */
export const readsHeld: Access = { ...reads('holder', 'list'), namespace: 'object' };

/** What a client agent calls for its own node: `actsFor` of the method says for which one. */
export const clientOnly = (rate: Access['rate']): Access => ({
  callers: ['client', 'server'],
  capability: 'none',
  namespace: 'none',
  rate,
  audit: 'none',
});
/** What tasks need to find each other. */
export const readsWithTasks = (access: Access): Access => ({ ...access, tasks: true });
/** It says how something is, not what to change. */
export const repeatable = (access: Access): Access => ({ ...access, repeatable: true });
/** How a node tells that it is there. */
export const bindsNode = (access: Access): Access => ({
  ...repeatable(access),
  bindsNode: true,
});
/** What client agents read as well: objects that their own allocations need. */
export const readsWithClients = (access: Access): Access => ({
  ...access,
  callers: ['client', ...access.callers],
});

export const open: Access = {
  callers: ['anyone'],
  capability: 'none',
  namespace: 'none',
  rate: 'read',
  audit: 'none',
};
/** For who has no identity yet. */
export const openWrites: Access = { ...open, rate: 'write', audit: 'write' };

/** What servers tell each other in a user's stead. */
export const writesFromServers: Access = { ...writes('none', 'none'), callers: ['server'] };
export const betweenServers: Access = { ...open, callers: ['server'], audit: 'read' };
export const writesBetweenServers: Access = { ...betweenServers, rate: 'write', audit: 'write' };

/** A way out for operators when the audit log can't be written. */
export const rescues = (access: Access): Access => ({ ...access, audit: 'rescue' });
/** The server that is asked answers about itself, or about who else is there. */
export const here = (access: Access): Access => ({ ...access, place: 'here' });
/** The same for what is about this very server: others ask it without knowing its region. */
export const itself = (access: Access): Access => ({ ...access, place: 'self' });
/** It has the fields of a read, and writes. */
export const atLeader = (access: Access): Access => ({ ...access, place: 'leader' });
/** Goes on to a node; the tables say to which. */
export const toNode = (access: Access): Access => ({ ...access, place: 'tables' });
/** What a node answers: the server that asks it has checked who wanted it. */
export const onNode: Access = toNode({ ...open, callers: ['server'] });
