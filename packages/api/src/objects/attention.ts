// SPDX-License-Identifier: MPL-2.0
// Issues that need an operator's attention: what is failing, waiting or expiring in a region. Not in Nomad.

import { bool, int, list, map, opt, ptr, type Static, str, struct, time } from '../schema.ts';

/**
 * One entry of the report of cluster problems that need an operator's attention, such as a crashing task or a down
 * node, with its cause and fix.
 */
export const AttentionItem = struct('AttentionItem', {
  /** `job-unplaced`, `task-crashing`, `node-down`, … */
  Kind: str,
  /** `high`, `medium` or `low`. */
  Severity: str,
  /** `job`, `node`, `datacenter` (for many of its nodes), `server`, `token`, `certificate`, `authority`, `git-source`, `image`, `ingress` or `backup`. */
  Object: str,
  /** '' for objects without a namespace. */
  Namespace: str,
  /** The ID of a node, token or certificate, or the name of a job. */
  ID: str,
  Name: str,
  /** The Compose service or the job's group, or '' if the issue is not about a single one. */
  Service: str,
  /** Set in the attention list if the job is a Compose project. */
  IsProject: opt(bool),
  /** A one-sentence summary. */
  What: str,
  /** The cause, with supporting numbers. */
  Why: str,
  /** The recommended action. */
  Next: str,
  /** The recommended action as a command, or '' if there is none. */
  Command: str,
  /** After a crash: the instance, the time up to which a log search finds its last lines, and the command that prints them. */
  LastLines: opt(ptr(struct('CrashLines', { Alloc: str, Task: str, Until: str, Command: str }))),
  Since: time,
  /** When something expires or is due. The zero time means never. */
  Until: time,
  /** The number of affected allocations, nodes or jobs. */
  Count: int,
});
export interface AttentionItem extends Static<typeof AttentionItem> {}

/**
 * An area, such as jobs or nodes, that the report of issues needing an operator's attention omits because the caller
 * lacks a permission.
 */
export const AttentionGap = struct('AttentionGap', {
  /** `jobs`, `nodes`, `certificates`, `tokens` or `servers`. */
  Part: str,
  /** The permission required to see it. */
  Needed: str,
});

/** The report of all issues in a region that need an operator's attention. */
export const Attention = struct('Attention', {
  /** Most severe first. */
  Items: list(AttentionItem),
  /** Total counts by severity. */
  Totals: map(int),
  /** The last known failure, or the zero time. Later issues that left no record, such as failed checks, don't count. */
  QuietSince: time,
  /** What the caller is not permitted to see. */
  Hidden: list(AttentionGap),
});
/** The report of all issues in a region that need an operator's attention. */
export interface Attention extends Static<typeof Attention> {}
