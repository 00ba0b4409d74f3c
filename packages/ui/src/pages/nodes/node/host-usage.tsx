// SPDX-License-Identifier: MPL-2.0
// The usage charts of the node page.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { formatBytes, formatPercent, LineChart, nanosecondsToMs, type Point } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { nodePageStrings as strings } from '../../../strings/nodes.ts';

const everyMs = 3_000;
/** Samples kept per chart: ten minutes. */
const maxPoints = 200;

interface Moment {
  readonly at: number;
  readonly memory: number;
  readonly cpu: number;
}

/** Charts a node's actual memory and CPU usage since the page was opened. */
export function HostUsage({ id }: { readonly id: string }): JSX.Element {
  const { value, error } = useLive(routes.client.stats, { query: { node_id: id } }, { everyMs });
  const [moments, set] = useState<readonly Moment[]>([]);
  useEffect(() => {
    const at = nanosecondsToMs(value?.Timestamp);
    if (!value || at === undefined) return;
    const cores = value.CPU ?? [];
    const busy = cores.reduce((sum, { Idle }) => sum + (100 - Idle), 0) / Math.max(1, cores.length) / 100;
    const now = { at, memory: value.Memory?.Used ?? 0, cpu: Math.max(0, busy) };
    set((before) => (before.at(-1)?.at === at ? before : [...before.slice(1 - maxPoints), now]));
  }, [value]);
  if (value === undefined && error !== undefined) return <p class="muted">{strings.unreachable}</p>;
  // Duplicate a single sample, so that it draws a line.
  const [first] = moments;
  const shown = first && moments.length === 1 ? [{ ...first, at: first.at - everyMs }, first] : moments;
  const points = (field: 'memory' | 'cpu'): Point[] =>
    shown.map((one) => ({ at: one.at, value: one[field] }));
  return (
    <div class="columns">
      <LineChart
        label={`${strings.currentUsage}: ${strings.memory}`}
        points={points('memory')}
        most={value?.Memory?.Total ?? 0}
        text={formatBytes}
      />
      <LineChart
        label={`${strings.currentUsage}: ${strings.cpu}`}
        points={points('cpu')}
        most={1}
        text={formatPercent}
      />
    </div>
  );
}
