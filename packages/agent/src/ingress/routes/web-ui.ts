// SPDX-License-Identifier: MPL-2.0
// The ingress routes of the web UI and of Git webhooks. Each ingress node sends their requests to its own agent.

import { gitHookPath, type IngressRoute, type IngressSettings, maxGitHookBytes } from '@serai/api';
import { isOperatorName } from './middlewares.ts';

/** Maximum number of requests per second to the published web UI from one address. The agent exempts loopback from its own limit. */
const maxWebUiRate = 50;
/** Timeout in milliseconds for a response of the published web UI, which is longer than any blocking query. */
const webUiTimeoutMs = 360_000;
/** Maximum number of Git webhooks per second from one address, on each ingress node. */
const maxGitHookRate = 10;
/** Timeout in milliseconds for the response to a Git webhook. GitHub waits no longer. */
const gitHookTimeoutMs = 10_000;

/** Whether an ingress route leads to the agent's web UI port. Like those that an operator defined, it belongs to no namespace. */
export const isWebUiRoute = ({ Namespace, Service }: Pick<IngressRoute, 'Namespace' | 'Service'>): boolean =>
  Namespace === '' && !isOperatorName(Service);

/** Returns the ingress route of the web UI without backends, or none if it is not published. */
export function webUiRoutes({ UIHost: Host, UIAllow: Allow }: IngressSettings): IngressRoute[] {
  const limits = { MaxBodyBytes: 0, RateLimit: maxWebUiRate, TimeoutMs: webUiTimeoutMs };
  const Policy = { TLS: 'auto', StripPath: false, Allow, BasicAuth: [], ...limits };
  const owner = { Namespace: '', JobID: '', Service: 'web UI' };
  return Host ? [{ Host, Path: '/', ...owner, RedirectTo: '', Policy, Backends: [], Problem: '' }] : [];
}

/** Returns the ingress route of the Git sources' webhooks without backends, or none if they are not published. */
export function gitHookRoutes({ WebhookHost: Host }: IngressSettings): IngressRoute[] {
  const limits = { MaxBodyBytes: maxGitHookBytes, RateLimit: maxGitHookRate, TimeoutMs: gitHookTimeoutMs };
  const Policy = { TLS: 'auto', StripPath: false, Allow: [], BasicAuth: [], ...limits };
  const owner = { Namespace: '', JobID: '', Service: 'Git webhooks' };
  return Host
    ? [{ Host, Path: gitHookPath, ...owner, RedirectTo: '', Policy, Backends: [], Problem: '' }]
    : [];
}
