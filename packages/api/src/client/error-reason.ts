// SPDX-License-Identifier: MPL-2.0
// Translates the text of HTTP error responses into reasons. The API follows Nomad's and Consul's, which have no error
// codes, so this is the one place where a client searches that text.

import { ApiError } from './api-error.ts';

const reasonTexts = {
  'acl-disabled': /ACL support disabled/,
  'already-bootstrapped': /ACL bootstrap already done|Invalid bootstrap reset index/,
  'secret-in-use': /belongs to a token already/,
  'token-not-found': /ACL token not found/,
  'token-expired': /ACL token expired/,
  'token-insufficient': /permission denied|token expired/i,
  'denial-not-found': /ACL refusal not found/,
  'label-revoked': /was revoked; use another label/,
  'tls-required': /HTTP request to an HTTPS server/,
  'no-leader': /No cluster leader/i,
  'no-path-to-region': /No path to region/,
  'primary-gossip-key': /removing the primary key is not allowed/,
  'unknown-gossip-key': /requested key is not in the keyring/,
  'job-index-mismatch': /^\s*Enforcing job modify index/,
  'nothing-to-promote': /can't promote terminal deployment/,
  'canaries-unhealthy': /Task group ".*" has \d+\/\d+ healthy allocations/,
  'privilege-denied': /which no client allows/,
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
export type ApiReason = keyof typeof reasonTexts;

/** Whether the error is an error response of the HTTP API with the given reason. */
export function hasApiReason(error: unknown, reason: ApiReason): boolean {
  return error instanceof ApiError && reasonTexts[reason].test(error.text);
}
