// SPDX-License-Identifier: MPL-2.0
// Small pictures of numbers, as SVG: a line over time, a bar of parts, a meter.

import type { JSX } from 'preact';
import { designTexts as texts } from '../strings/design.ts';
import { Shape, type Tone } from './badge.tsx';
import { countText } from './format.ts';

export interface Part {
  readonly tone: Tone;
  readonly word: string;
  readonly count: number;
  readonly href?: string | undefined;
}

/** How many of each state: a bar, and the same as words when there is room. */
export function PartsBar({
  parts,
  words = true,
  label,
}: {
  readonly parts: readonly Part[];
  readonly words?: boolean;
  readonly label?: string;
}): JSX.Element {
  const some = parts.filter(({ count }) => count > 0);
  const said = some.map(({ word, count }) => `${countText(count)} ${word}`).join(', ');
  return (
    <span class="parts">
      <span
        class="parts-bar"
        role="img"
        aria-label={[label, said || texts.none].filter(Boolean).join(': ')}
        title={said || undefined}
      >
        {some.map(({ tone, word, count }) => (
          <span key={word} class={tone} style={{ flexGrow: String(count) }} />
        ))}
      </span>
      {words && (
        <span class="parts-words">
          {some.map((part) => (
            <PartWord key={part.word} part={part} />
          ))}
        </span>
      )}
    </span>
  );
}

function PartWord({ part }: { readonly part: Part }): JSX.Element {
  const inner = (
    <>
      <Shape tone={part.tone} />
      <b>{countText(part.count)}</b> {part.word}
    </>
  );
  return part.href === undefined ? <span>{inner}</span> : <a href={part.href}>{inner}</a>;
}

/** How full something is. `used` lies within `reserved`: what runs takes less than what it may. */
export function Meter(props: {
  readonly label: string;
  readonly share: number;
  readonly text: string;
  /** of the same whole */
  readonly used?: number | undefined;
  /** Full is what is wanted. */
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

export interface Point {
  /** Unix milliseconds */
  readonly at: number;
  readonly value: number;
}

interface LineProps {
  readonly label: string;
  readonly points: readonly Point[];
  /** top of the picture; missing: the highest point */
  readonly most?: number;
  /** a value as text, for the last point and the top */
  readonly text: (value: number) => string;
  readonly height?: number;
}

/** A line over time, as wide as its place. */
export function LineChart({ label, points, most, text, height = 64 }: LineProps): JSX.Element {
  const top = Math.max(most ?? 0, ...points.map(({ value }) => value), 1e-9);
  const last = points.at(-1);
  return (
    <figure class="line-chart">
      <figcaption>
        <span>{label}</span>
        <b>{last === undefined ? '–' : text(last.value)}</b>
      </figcaption>
      <svg
        viewBox={`0 0 100 ${height}`}
        height={height}
        preserveAspectRatio="none"
        role="img"
        aria-label={`${label}: ${last === undefined ? '–' : text(last.value)}`}
      >
        <path class="area" d={linePath(points, { top, height, closed: true })} />
        <path class="stroke" d={linePath(points, { top, height, closed: false })} />
      </svg>
    </figure>
  );
}

function linePath(
  points: readonly Point[],
  { top, height, closed }: { readonly top: number; readonly height: number; readonly closed: boolean },
): string {
  const [first] = points;
  const last = points.at(-1);
  if (!first || !last || points.length < 2) return '';
  const span = Math.max(1, last.at - first.at);
  const x = (at: number): string => (((at - first.at) / span) * 100).toFixed(2);
  const y = (value: number): string => (height - 1 - (value / top) * (height - 3)).toFixed(2);
  const line = points.map(({ at, value }) => `${x(at)} ${y(value)}`).join('L');
  return closed ? `M0 ${height}L${line}L100 ${height}Z` : `M${line}`;
}
