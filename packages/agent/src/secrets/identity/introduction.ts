// SPDX-License-Identifier: MPL-2.0
// The claims of a client introduction token, with which an operator admits a new node. They have Nomad's names.

import { defaultAudience } from './claims.ts';
import { openToken, type TokenRules } from './token.ts';

export interface Introduction {
  /** of the node; '' : whichever */
  readonly name: string;
  readonly pool: string;
}

/** No identity of a task has it: theirs begin with the region. */
const subject = 'node-introduction';

export function introductionClaims({ name, pool }: Introduction, region: string): object {
  return {
    sub: [subject, region, pool, name].join(':'),
    aud: [defaultAudience],
    nomad_node_pool: pool,
    nomad_node_name: name,
  };
}

/**
 * Verifies a client introduction token. Returns its claims, or the reason for rejection as a string that is safe to
 * show the caller.
 */
export function verifyIntroduction(
  token: string,
  rules: Omit<TokenRules, 'audience'> & { readonly region: string },
): Introduction | string {
  const opened = openToken(token, { ...rules, audience: defaultAudience });
  if (typeof opened === 'string') return opened;
  const { sub, nomad_node_pool: pool, nomad_node_name: name, nomad_allocation_id: alloc } = opened;
  // Jobs may add claims to the identities of their tasks.
  if (
    typeof pool !== 'string' ||
    typeof name !== 'string' ||
    alloc !== undefined ||
    !String(sub).startsWith(`${subject}:`)
  )
    return 'it introduces no node';
  return sub === [subject, rules.region, pool, name].join(':') ? { name, pool } : 'it is of another region';
}
