// SPDX-License-Identifier: MPL-2.0
// Draws the node map on a canvas. Fill level and color show utilization, and symbols mark nodes that aren't ready.

import type { Tone } from '../../../design/index.ts';
import type { MapCell, MapLayout } from './layout.ts';
import type { MapNode, MapResource, MapState } from './node-set.ts';

/** The theme's colors and font, resolved for the canvas on which the web UI draws all client nodes as a grid. */
export interface MapColors {
  readonly text: string;
  readonly muted: string;
  readonly line: string;
  readonly surface: string;
  readonly tones: Readonly<Record<Tone, readonly [strong: string, soft: string]>>;
  readonly font: string;
}

/** Resolves the theme's CSS color variables through a temporary element, because a canvas can't use them. */
export function resolveMapColors(element: HTMLElement): MapColors {
  const probe = document.createElement('span');
  element.append(probe);
  const read = (name: string): string => {
    probe.style.color = `var(--${name})`;
    return getComputedStyle(probe).color;
  };
  const tone = (name: Tone): [string, string] => [read(name), read(`${name}-soft`)];
  const colors = {
    text: read('text'),
    muted: read('muted'),
    line: read('line'),
    surface: read('surface'),
    tones: { good: tone('good'), busy: tone('busy'), warn: tone('warn'), bad: tone('bad'), off: tone('off') },
    font: getComputedStyle(element).fontFamily,
  };
  probe.remove();
  return colors;
}

/** The severity color of each node state, such as ready or down, in the web UI's grid of client nodes. */
export const nodeStateTones: Readonly<Record<MapState, Tone>> = {
  ready: 'good',
  ineligible: 'off',
  draining: 'busy',
  initializing: 'busy',
  disconnected: 'warn',
  down: 'bad',
};

/** The tone of a utilization, with the same thresholds as `Meter`. */
function fullness(share: number): Tone {
  return share >= 0.95 ? 'bad' : share >= 0.8 ? 'warn' : 'busy';
}

/** Everything that the web UI needs to draw its grid of client nodes (the node map) on a canvas. */
export interface MapScene {
  readonly layout: MapLayout;
  readonly colors: MapColors;
  readonly measure: MapResource;
  readonly heading: (name: string, count: number) => string;
  /** The text below a node's name on large cells. */
  readonly line: (node: MapNode) => string;
}

/**
 * Draws the web UI's grid of client nodes on a canvas. Given the layout already on the canvas as `before`, it redraws
 * only changed cells.
 */
export function drawNodeMap(context: CanvasRenderingContext2D, scene: MapScene, before?: MapLayout): void {
  const { layout, colors, heading } = scene;
  context.textBaseline = 'middle';
  if (!before) {
    context.font = `600 13px ${colors.font}`;
    context.fillStyle = colors.text;
    for (const { text, count, y } of layout.headings) context.fillText(heading(text, count), 0, y + 16);
  }
  const drawOne = layout.named ? drawCard : drawSquare;
  for (const [at, cell] of layout.cells.entries()) {
    if (before) {
      if (before.cells[at]?.node === cell.node) continue;
      context.clearRect(cell.x, cell.y, layout.width, layout.height);
    }
    drawOne(context, cell, scene);
  }
}

function tonesOf({ node }: MapCell, { colors, measure }: MapScene): readonly [strong: string, soft: string] {
  return colors.tones[node.state === 'ready' ? fullness(node[measure]) : nodeStateTones[node.state]];
}

function drawSquare(context: CanvasRenderingContext2D, cell: MapCell, scene: MapScene): void {
  const { x, y, node } = cell;
  const { width, height } = scene.layout;
  const share = Math.min(1, node[scene.measure]);
  const isReady = node.state === 'ready';
  const [strong, soft] = tonesOf(cell, scene);
  context.fillStyle = isReady ? scene.colors.tones.off[1] : soft;
  context.fillRect(x, y, width, height);
  if (!isReady) {
    drawSign(context, cell, { size: width, color: strong, state: node.state });
    return;
  }
  context.fillStyle = strong;
  context.fillRect(x, y + height * (1 - share), width, height * share);
}

const padding = 12;

function drawCard(context: CanvasRenderingContext2D, cell: MapCell, scene: MapScene): void {
  const { x, y, node } = cell;
  const { layout, colors, measure, line } = scene;
  const { width, height } = layout;
  const isReady = node.state === 'ready';
  const [strong, soft] = tonesOf(cell, scene);
  const box = (
    ...[left, top, wide, high, radius]: readonly [number, number, number, number, number]
  ): void => {
    context.beginPath();
    context.roundRect(left, top, wide, high, radius);
  };
  context.save();
  box(x + 0.5, y + 0.5, width - 1, height - 1, 8);
  context.fillStyle = isReady ? colors.surface : soft;
  context.fill();
  context.strokeStyle = colors.line;
  context.lineWidth = 1;
  context.stroke();
  const inner = width - 2 * padding;
  const bar = y + height - padding - 4;
  box(x + padding, bar, inner, 4, 2);
  context.fillStyle = colors.tones.off[1];
  context.fill();
  box(x + padding, bar, Math.max(2, inner * Math.min(1, node[measure])), 4, 2);
  context.fillStyle = strong;
  context.fill();
  context.beginPath();
  context.rect(x, y, width - padding, height);
  context.clip();
  context.font = `600 13px ${colors.font}`;
  context.fillStyle = colors.text;
  context.fillText(node.name, x + padding, y + 18);
  context.font = `12px ${colors.font}`;
  context.fillStyle = isReady ? colors.muted : strong;
  context.fillText(line(node), x + padding, y + 38);
  context.restore();
}

/** Draws a cross (down), slash (disconnected), dash (ineligible) or wedge (draining, initializing). */
function drawSign(
  context: CanvasRenderingContext2D,
  { x, y }: MapCell,
  { size, color, state }: { readonly size: number; readonly color: string; readonly state: MapState },
): void {
  const inset = size * 0.22;
  const left = x + inset;
  const top = y + inset;
  const right = x + size - inset;
  const bottom = y + size - inset;
  context.strokeStyle = color;
  context.fillStyle = color;
  context.lineWidth = Math.max(1.5, size / 9);
  context.beginPath();
  if (state === 'draining' || state === 'initializing') {
    context.moveTo(left, top);
    context.lineTo(right, top);
    context.lineTo(left, bottom);
    context.fill();
    return;
  }
  if (state === 'ineligible') {
    context.moveTo(left, y + size / 2);
    context.lineTo(right, y + size / 2);
  } else {
    context.moveTo(left, top);
    context.lineTo(right, bottom);
    if (state === 'down') {
      context.moveTo(right, top);
      context.lineTo(left, bottom);
    }
  }
  context.stroke();
}
