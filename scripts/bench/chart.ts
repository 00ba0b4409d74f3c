// SPDX-License-Identifier: MPL-2.0
// Draws benchmark results as an SVG bar chart. Each measurement has its own scale, which starts at zero.

import type { Figure } from '../../packages/agent/test/bench/figures.ts';
import { formatValue } from './tables.ts';

const width = 720;
const nameWidth = 300;
const barWidth = 320;
const lineHeight = 22;

const escaped = (text: string): string =>
  text.replaceAll('`', '').replace(/[<&]/g, (sign) => `&#${sign.charCodeAt(0)};`);

function linesOf({ what, value, unit, peer, peerName = 'Peer', peers }: Figure): string[] {
  const bars = Object.entries({ Serai: value, ...(peer === undefined ? peers : { [peerName]: peer }) });
  const most = Math.max(...bars.map(([, each]) => each)) || 1;
  const bar = ([name, each]: readonly [string, number], at: number): string => {
    const length = Math.round((barWidth * each) / most);
    return [
      `<text x="${nameWidth - 8}" text-anchor="end">${escaped(name)}</text>`,
      `<rect x="${nameWidth}" y="-12" width="${length}" height="15" fill="${at === 0 ? '#0f766e' : '#94a3b8'}"/>`,
      `<text x="${nameWidth + length + 8}">${escaped(formatValue(each, unit))}</text>`,
    ].join('');
  };
  return [`<text x="12" font-weight="bold">${escaped(what)}</text>`, ...bars.map(bar)];
}

export function barChart(figures: readonly Figure[]): string {
  const lines = figures.flatMap(linesOf);
  const height = (lines.length + 1) * lineHeight;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="12" fill="#1e293b">`,
    '<title>Benchmark results</title>',
    `<rect width="${width}" height="${height}" rx="6" fill="#f8fafc"/>`,
    ...lines.map((line, at) => `<g transform="translate(0 ${(at + 1) * lineHeight})">${line}</g>`),
    '</svg>\n',
  ].join('\n');
}
