// SPDX-License-Identifier: MPL-2.0
// Small charts: a stacked bar and a meter.

import type { JSX } from 'preact';
import { designStrings as strings } from '../strings/design.ts';
import { StatusIcon, type Tone } from './badge.tsx';
import { formatCount } from './format.ts';

/** One segment of a stacked bar: a status and its count. */
export interface BarSegment {
  readonly tone: Tone;
  readonly label: string;
  readonly count: number;
  readonly href?: string | undefined;
}

/** A stacked bar of counts by status, with an optional legend. */
export function StackedBar({
  parts,
  words = true,
  label,
}: {
  readonly parts: readonly BarSegment[];
  readonly words?: boolean;
  readonly label?: string;
}): JSX.Element {
  const some = parts.filter(({ count }) => count > 0);
  const summary = some.map(({ label, count }) => `${formatCount(count)} ${label}`).join(', ');
  return (
    <span class="parts">
      <span
        class="parts-bar"
        role="img"
        aria-label={[label, summary || strings.none].filter(Boolean).join(': ')}
        title={summary || undefined}
      >
        {some.map(({ tone, label, count }) => (
          <span key={label} class={tone} style={{ flexGrow: String(count) }} />
        ))}
      </span>
      {words && (
        <span class="parts-words">
          {some.map((part) => (
            <LegendItem key={part.label} part={part} />
          ))}
        </span>
      )}
    </span>
  );
}

function LegendItem({ part }: { readonly part: BarSegment }): JSX.Element {
  const inner = (
    <>
      <StatusIcon tone={part.tone} />
      <b>{formatCount(part.count)}</b> {part.label}
    </>
  );
  return part.href === undefined ? <span>{inner}</span> : <a href={part.href}>{inner}</a>;
}

/** A horizontal utilization or progress bar. `share` is the filled fraction, from 0 to 1. */
export function Meter(props: {
  readonly label: string;
  readonly share: number;
  readonly text: string;
  /** Actual usage as a fraction of the same total, drawn inside the allocated `share`. */
  readonly used?: number | undefined;
  /** Treats a full bar as good instead of as a warning. */
  readonly progress?: boolean;
}): JSX.Element {
  const { label, share, text, used } = props;
  const tone = props.progress ? 'good' : share >= 0.95 ? 'bad' : share >= 0.8 ? 'warn' : 'busy';
  const width = (part: number): string => `${Math.min(100, Math.max(0, part * 100)).toFixed(1)}%`;
  return (
    <div class="meter">
      <div class="meter-text">
        <span>{label}</span>
        <span class="muted">{text}</span>
      </div>
      <div class="meter-bar" role="img" aria-label={`${label}: ${text}`}>
        <span class={tone} style={{ width: width(share) }} />
        {used !== undefined && <span class="used" style={{ width: width(used) }} />}
      </div>
    </div>
  );
}
