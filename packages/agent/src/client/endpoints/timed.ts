// SPDX-License-Identifier: MPL-2.0
import type { Clock, Metrics } from '#base';

/** Runs a client's RPC handler and records its duration as the metric `nomad.client.<name>`, also when it fails. */
export type Timed = <T>(name: string, work: () => Promise<T> | T) => Promise<T>;

/** Returns a wrapper that records the duration of client RPCs as metrics. */
export function rpcTimer(clock: Pick<Clock, 'monotonicMs'>, metrics: Pick<Metrics, 'sample'>): Timed {
  return async (name, work) => {
    const beganMs = clock.monotonicMs();
    try {
      return await work();
    } finally {
      metrics.sample(`nomad.client.${name}`, clock.monotonicMs() - beganMs);
    }
  };
}
