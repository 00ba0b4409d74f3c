// SPDX-License-Identifier: MPL-2.0
// Tells HTTP error responses apart. Nomad's and Consul's errors have no reason codes, so this is the one place where a
// client searches their text.

import { denialNotFound } from '../rpc/access.ts';
import { ApiError } from './api-error.ts';

/** Marks a privilege that all clients deny among a job's validation errors, which Nomad's API lists as strings. */
export const noClientAllows = 'which no client allows';

const reasonTexts = {
  'acl-disabled': /ACL support disabled/,
  'already-bootstrapped': /ACL bootstrap already done|Invalid bootstrap reset index/,
  'token-not-found': /ACL token not found/,
  'token-expired': /ACL token expired/,
  'token-insufficient': /permission denied|token expired/i,
  'denial-not-found': new RegExp(denialNotFound),
  'tls-required': /HTTP request to an HTTPS server/,
  'no-leader': /No cluster leader/i,
  'no-path-to-region': /No path to region/,
  'primary-gossip-key': /removing the primary key is not allowed/,
  'unknown-gossip-key': /requested key is not in the keyring/,
  'job-index-mismatch': /^\s*Enforcing job modify index/,
  'job-changed': /enforcing (job modify index|version) /i,
  'nothing-to-promote': /can't promote terminal deployment/,
  'canaries-unhealthy': /" has \d+\/\d+ healthy allocations/,
  'privilege-denied': new RegExp(noClientAllows),
  'namespace-has-workloads': /has non-terminal/,
  'namespace-in-use': / in regions: /,
  'session-lost': /session shutdown/,
  'job-missing': /Job must be specified/,
  'unknown-method': /can't find (method|service)/,
  'consul-unknown-config-kind': /invalid config entry kind/,
  'consul-connect-disabled': /Connect must be enabled/,
  'consul-already-bootstrapped': /ACL bootstrap no longer allowed/,
  'consul-not-bootstrapped': /ACL system must be bootstrapped/,
  'consul-token-not-found': /ACL not found/,
} as const;

/**
 * A specific cause of an HTTP API error, which API clients need to recognize when the status code alone is ambiguous.
 */
export type ApiReason =
  | keyof typeof reasonTexts
  | 'label-revoked'
  | 'secret-in-use'
  | 'unnamed-loss'
  | 'value-copied';

/** Whether the error is an error response of the HTTP API with the given reason. */
export function hasApiReason(error: unknown, reason: ApiReason): boolean {
  if (!(error instanceof ApiError)) return false;
  const texts: Partial<Record<ApiReason, RegExp>> = reasonTexts;
  return error.reasonCode === reason || texts[reason]?.test(error.text) === true;
}
