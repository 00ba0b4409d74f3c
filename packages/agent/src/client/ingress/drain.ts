// SPDX-License-Identifier: MPL-2.0
// Holds a stopping task until the ingress nodes have stopped sending to it.

import { Ingress_AwaitDrained, make, type ServiceRegistration } from '@serai/api';
import { AppError, type Clock, type Logger } from '#base';
import { defaultDrainTimeoutMs, parseIngressTags, traefikLabelsOfTags } from '#ingress';
import { hasReason, type RpcCaller } from '#rpc';

/** Pause before the servers are asked again whether the ingress has drained, in milliseconds. */
const retryMs = 500;

/**
 * Waits until no node running the built-in ingress proxy routes to these deregistered services of one allocation, and
 * their requests in flight have finished. It gives up after their `ingress.drain_timeout`, and never throws.
 */
export async function awaitIngressDrain(
  services: readonly ServiceRegistration[],
  node: {
    readonly region: string;
    readonly secretId: string;
    readonly signal: AbortSignal;
    readonly readsTraefikTags?: boolean;
  },
  { rpc, clock, log }: { readonly rpc: RpcCaller; readonly clock: Clock; readonly log: Logger },
): Promise<void> {
  const timeoutOf = ({ Tags }: ServiceRegistration): number =>
    parseIngressTags(Tags).publication?.drainTimeoutMs ??
    (node.readsTraefikTags && traefikLabelsOfTags(Tags).has('enable') ? defaultDrainTimeoutMs : 0);
  const timeoutMs = Math.max(0, ...services.map(timeoutOf));
  const [first] = services;
  if (!first || timeoutMs === 0) return;
  const { NodeID, AllocID } = first;
  const args = make(Ingress_AwaitDrained.request, {
    Region: node.region,
    AuthToken: node.secretId,
    NodeID,
    AllocID,
    MaxQueryTime: timeoutMs * 1e6,
    Ports: services.map(({ Port }) => Port),
  });
  const late = new AbortController();
  const timer = clock.after(timeoutMs, () => late.abort());
  const signal = AbortSignal.any([node.signal, late.signal]);
  let reason = 'a request is still in flight, or an ingress node is not responding';
  // Requests go on while the servers restart or fail over, so a failed call must not end the wait.
  while (!signal.aborted && reason !== '') {
    try {
      const { Drained } = await rpc.call(Ingress_AwaitDrained, args, { signal, timeoutMs: 2 * timeoutMs });
      if (Drained) reason = '';
    } catch (error) {
      if (!signal.aborted) reason = AppError.from(error).message;
      if (hasReason(error, 'unknown-method', 'permission-denied')) break;
    }
    if (reason !== '') await clock.sleep(retryMs, signal).catch(() => {});
  }
  timer.cancel();
  if (reason !== '' && !node.signal.aborted)
    log.warn('stopping before the ingress has drained', { alloc_id: AllocID, reason });
}
