// SPDX-License-Identifier: MPL-2.0
// Overview.Features: which optional features are in use. It reads table sizes, and stops at the first visible row.

import { type OptionalFeature, Overview_Features } from '@serai/api';
import type { StateReader } from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import type { OverviewContext } from './context.ts';

/** Returns the Overview.Features endpoint. */
export function featuresEndpoint({ store, servers }: OverviewContext): Endpoint {
  return endpoint(Overview_Features, (_args, { guard }) => {
    // A caller who may list nothing is denied, as by the other overviews.
    if (!guard.has('any', '*') && !guard.has('operator:read') && !guard.has('sentinel:read'))
      guard.demand({ on: 'management' });
    const isUsed: Record<OptionalFeature, boolean> = {
      ...storedFeatures(store.snapshot(), guard),
      servers: servers.livePeers.length > 0 && guard.has('operator:read'),
    };
    const Features = Object.entries(isUsed).flatMap(([name, used]) => (used ? [name] : []));
    return { Features, ...queryMetaAt(store.index) };
  });
}

function storedFeatures(
  state: StateReader,
  guard: AccessGuard,
): Record<Exclude<OptionalFeature, 'servers'>, boolean> {
  const visible = [...state.namespaces()]
    .map(({ Name }) => Name)
    .filter((namespace) => guard.allows({ on: 'any-of-namespace', namespace }));
  const readable = new Set(visible.filter((name) => guard.has('read-job', name)));
  const hasHostVolumes = (name: string): boolean =>
    guard.has('host-volume-read', name) && state.hostVolumesOf(name).length > 0;
  return {
    'git-sources': state.list('gitSources').some(({ Namespace }) => readable.has(Namespace)),
    jobs: readable.values().some((namespace) => !state.jobs({ namespace }).next().done),
    // The catalog's own rules decide which keys other tokens see.
    kv: state.count('kvPairs') > 0 && guard.allows({ on: 'management' }),
    namespaces: visible.length > 1,
    notifications: state.count('notifyTargets') > 0 && guard.has('operator:read'),
    sentinel: state.count('sentinelPolicies') > 0 && guard.has('sentinel:read'),
    volumes:
      visible.some(hasHostVolumes) ||
      state.list('csiVolumes').some(({ Namespace }) => guard.has('csi-list-volume', Namespace)),
  };
}
