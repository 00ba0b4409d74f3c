// SPDX-License-Identifier: MPL-2.0
// Issues that need an operator's attention: what is failing, waiting or expiring in a region. Not in Nomad.

import { int, list, map, type Static, str, struct, time } from '../schema.ts';

/** One issue that needs an operator's attention, with its cause and fix. */
export const AttentionItem = struct('AttentionItem', {
  /** `job-unplaced`, `task-crashing`, `node-down`, … */
  Kind: str,
  /** high, medium, low */
  Severity: str,
  /** job, node, datacenter (for many of its nodes), server, token, certificate, authority */
  Object: str,
  /** '' for what belongs to none */
  Namespace: str,
  /** of a node, a token or a certificate its id, of a job its name */
  ID: str,
  Name: str,
  /** one sentence */
  What: str,
  /** the cause, in words and numbers */
  Why: str,
  /** what to do */
  Next: str,
  /** the same as a command; '' : there is none */
  Command: str,
  Since: time,
  /** when something ends, or has to be done; zero time: never */
  Until: time,
  /** how many allocations, nodes or jobs it is about */
  Count: int,
});
export interface AttentionItem extends Static<typeof AttentionItem> {}

/** An area that the attention report omits because the caller lacks a permission. */
export const AttentionGap = struct('AttentionGap', {
  /** jobs, nodes, certificates, tokens, servers */
  Part: str,
  /** right that it takes to see it */
  Needed: str,
});

/** The report of all issues in a region that need an operator's attention. */
export const Attention = struct('Attention', {
  /** worst first */
  Items: list(AttentionItem),
  /** all that there are, by severity */
  Totals: map(int),
  /** last failure that is known of; zero time: none is */
  QuietSince: time,
  /** what the caller may not see */
  Hidden: list(AttentionGap),
});
export interface Attention extends Static<typeof Attention> {}
