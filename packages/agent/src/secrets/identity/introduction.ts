// SPDX-License-Identifier: MPL-2.0
// The claims of a client introduction token, with which an operator admits a new node. They have Nomad's names.

import { defaultAudience } from './claims.ts';
import { type JwtVerifyOptions, verifyJwt } from './token.ts';

/** The node name and node pool that a client introduction token admits. */
export interface NodeIntroduction {
  /** Empty for any name. */
  readonly name: string;
  readonly pool: string;
}

/** Prefix of the subject. A workload identity's subject starts with the region instead. */
const subject = 'node-introduction';

/** Builds the JWT claims of a client introduction token. */
export function introductionClaims({ name, pool }: NodeIntroduction, region: string): object {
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
  rules: Omit<JwtVerifyOptions, 'audience'> & { readonly region: string },
): NodeIntroduction | string {
  const opened = verifyJwt(token, { ...rules, audience: defaultAudience });
  if (typeof opened === 'string') return opened;
  const { sub, nomad_node_pool: pool, nomad_node_name: name, nomad_allocation_id: alloc } = opened;
  // Jobs may add claims to the identities of their tasks.
  if (
    typeof pool !== 'string' ||
    typeof name !== 'string' ||
    alloc !== undefined ||
    !String(sub).startsWith(`${subject}:`)
  )
    return 'it is not an introduction token';
  return sub === [subject, rules.region, pool, name].join(':') ? { name, pool } : 'it is for another region';
}
