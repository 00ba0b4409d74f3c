// SPDX-License-Identifier: MPL-2.0
// The status labels that the storage pages share.

import type { JSX } from 'preact';
import { Badge } from '../../design/index.ts';
import { storageStrings as strings } from '../../strings/storage.ts';

/** The state of a dynamic host volume. */
export function HostVolumeBadge({ state }: { readonly state: string }): JSX.Element {
  return (
    <Badge plain tone={state === 'ready' ? 'good' : state === 'pending' ? 'busy' : 'bad'} label={state} />
  );
}

/** Web UI status badge that shows whether allocations that need a CSI volume can be placed. */
export function CsiVolumeBadge({ isSchedulable }: { readonly isSchedulable: boolean }): JSX.Element {
  return (
    <Badge
      plain
      tone={isSchedulable ? 'good' : 'bad'}
      label={isSchedulable ? strings.schedulable : strings.unschedulable}
    />
  );
}

/** Web UI component that shows how many of a CSI plugin's controllers or node plugins are healthy. */
export function PluginHealth({
  healthy,
  expected,
}: {
  readonly healthy: number;
  readonly expected: number;
}): JSX.Element {
  return (
    <Badge
      plain
      tone={healthy === 0 ? 'bad' : healthy < expected ? 'warn' : 'good'}
      label={strings.healthyOf(healthy, expected)}
    />
  );
}
