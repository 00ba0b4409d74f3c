// SPDX-License-Identifier: MPL-2.0
// Draws an SVG chart of the allocations placed and reported as running over time. The colors follow the reader's light
// or dark theme.

import type { Sample } from './meter.ts';

const width = 760;
const height = 400;
const margin = { left: 70, right: 130, top: 40, bottom: 50 };
const plotWidth = width - margin.left - margin.right;
const plotHeight = height - margin.top - margin.bottom;

/** Returns an axis step that is easy to read. */
function stepFor(max: number, about: number): number {
  const raw = max / about;
  const power = 10 ** Math.floor(Math.log10(raw));
  const unit = [1, 2, 5, 10].find((candidate) => candidate * power >= raw) ?? 10;
  return unit * power;
}

export function chartOf(samples: readonly Sample[]): string {
  const seconds = samples.at(-1)?.seconds ?? 1;
  const count = Math.max(1, samples.at(-1)?.placed ?? 1);
  const x = (value: number): number => margin.left + (value / seconds) * plotWidth;
  const y = (value: number): number => margin.top + plotHeight - (value / count) * plotHeight;
  const line = (of: (sample: Sample) => number): string =>
    samples.map((sample) => `${x(sample.seconds).toFixed(1)},${y(of(sample)).toFixed(1)}`).join(' ');
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="13">`,
    '<title>Allocations placed and running, over time</title>',
    '<style>text{fill:#333}.grid{stroke:#ccc}.placed{stroke:#0b6}.running{stroke:#06c}.line{fill:none;stroke-width:2.5}',
    'text.placed{fill:#0b6;stroke:none}text.running{fill:#06c;stroke:none}',
    '@media (prefers-color-scheme:dark){text{fill:#ccc}.grid{stroke:#444}}</style>',
    `<text x="${margin.left}" y="20" font-weight="bold">Allocations over time (seconds)</text>`,
    ...gridOf({ max: count, about: 5 }, (value) => horizontal(y(value), shortNumber(value))),
    ...gridOf({ max: seconds, about: 8 }, (value) => vertical(x(value), String(value))),
    `<polyline class="line placed" points="${line((sample) => sample.placed)}"/>`,
    `<polyline class="line running" points="${line((sample) => sample.running)}"/>`,
    `<text class="placed" x="${width - margin.right + 8}" y="${margin.top + 4}">placed, durable</text>`,
    `<text class="running" x="${width - margin.right + 8}" y="${margin.top + 24}">running</text>`,
    '</svg>',
    '',
  ].join('\n');
}

function gridOf(axis: { max: number; about: number }, draw: (value: number) => string): string[] {
  const step = stepFor(axis.max, axis.about);
  const lines: string[] = [];
  for (let value = 0; value <= axis.max * 1.0001; value += step) lines.push(draw(value));
  return lines;
}

function horizontal(y: number, label: string): string {
  const right = margin.left + plotWidth;
  return `<line class="grid" x1="${margin.left}" x2="${right}" y1="${y}" y2="${y}"/><text x="${margin.left - 8}" y="${y + 4}" text-anchor="end">${label}</text>`;
}

function vertical(x: number, label: string): string {
  const bottom = margin.top + plotHeight;
  return `<line class="grid" x1="${x.toFixed(1)}" x2="${x.toFixed(1)}" y1="${margin.top}" y2="${bottom}"/><text x="${x.toFixed(1)}" y="${bottom + 20}" text-anchor="middle">${label}</text>`;
}

function shortNumber(value: number): string {
  return value >= 1e6 ? `${value / 1e6} M` : value >= 1e3 ? `${value / 1e3} k` : String(value);
}
