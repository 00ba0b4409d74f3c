// SPDX-License-Identifier: MPL-2.0
// The node map component.

import type { JSX, TargetedMouseEvent } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { linkTo, navigate } from '../../../app/index.ts';
import { formatCount, formatPercent, usePreference } from '../../../design/index.ts';
import { nodeStrings as strings } from '../../../strings/nodes.ts';
import { stateStrings } from '../../../strings/objects.ts';
import { drawNodeMap, type MapColors, resolveMapColors } from './draw.ts';
import { adjacentCell, cellAt, isSameShape, layOutNodeMap, type MapLayout } from './layout.ts';
import type { MapNode, MapResource, NodeGroup } from './node-set.ts';

interface NodeMapCanvasProps {
  readonly groups: readonly NodeGroup[];
  readonly measure: MapResource;
  /** Description for screen readers. */
  readonly label: string;
}

/** A canvas that shows the utilization and state of every node. Click or Enter opens a node. */
export function NodeMapCanvas({ groups, measure, label }: NodeMapCanvasProps): JSX.Element {
  const container = useRef<HTMLDivElement>(null);
  const canvas = useRef<HTMLCanvasElement>(null);
  const width = useWidth(container);
  const [current, setCurrent] = useState(-1);
  const theme = usePreference('theme');
  const layout = useMemo(() => layOutNodeMap(groups, width), [groups, width]);
  const painted = useRef<Painted | undefined>(undefined);
  useEffect(() => {
    const frame = requestAnimationFrame(() => {
      if (canvas.current)
        painted.current = paint(canvas.current, { width, layout, measure }, painted.current);
    });
    return () => cancelAnimationFrame(frame);
  }, [layout, measure, theme, width]);
  const cell = layout.cells[current];
  const point = (event: TargetedMouseEvent<HTMLCanvasElement>): number => {
    const { left, top } = event.currentTarget.getBoundingClientRect();
    return cellAt(layout, event.clientX - left, event.clientY - top);
  };
  return (
    <div class="node-picture" ref={container}>
      <canvas
        ref={canvas}
        tabIndex={0}
        role="img"
        aria-label={`${label}. ${strings.mapHelp}`}
        onMouseMove={(event) => setCurrent(point(event))}
        onMouseLeave={() => setCurrent(-1)}
        onBlur={() => setCurrent(-1)}
        onClick={(event) => open(layout, point(event))}
        onKeyDown={(event) => {
          if (event.key === 'Enter') open(layout, current);
          else if (event.key.startsWith('Arrow')) {
            event.preventDefault();
            setCurrent(adjacentCell(layout, current, event.key));
          }
        }}
      />
      {cell && (
        <span
          class="node-mark"
          style={{
            left: `${cell.x}px`,
            top: `${cell.y}px`,
            width: `${layout.width}px`,
            height: `${layout.height}px`,
          }}
        />
      )}
      {cell && (
        <span
          class="node-tip"
          role="status"
          style={{
            left: `${Math.min(cell.x, Math.max(0, width - 280))}px`,
            top: `${cell.y + layout.height + 6}px`,
          }}
        >
          {tip(cell.node, measure)}
        </span>
      )}
    </div>
  );
}

function tip(node: MapNode, measure: MapResource): string {
  const filled = `${strings.resources[measure]} ${formatPercent(node[measure])}`;
  return strings.tooltip(node.name, stateStrings.nodes[node.state], filled, node.allocations);
}

function open({ cells }: MapLayout, at: number): void {
  const cell = cells[at];
  if (cell) navigate(linkTo.node(cell.node.id));
}

function useWidth(container: { readonly current: HTMLDivElement | null }): number {
  const [width, set] = useState(0);
  useEffect(() => {
    if (!container.current) return;
    const observer = new ResizeObserver(([entry]) => set(Math.floor(entry?.contentRect.width ?? 0)));
    observer.observe(container.current);
    return () => observer.disconnect();
  }, []);
  return width;
}

interface Shown {
  readonly width: number;
  readonly layout: MapLayout;
  readonly measure: MapResource;
}

interface Painted extends Shown {
  /** Identifies the scale, width, resource and theme. A change forces a full redraw. */
  readonly look: string;
  readonly colors: MapColors;
}

/** Draws the map and returns what the canvas now shows. */
function paint(canvas: HTMLCanvasElement, shown: Shown, before: Painted | undefined): Painted | undefined {
  const context = canvas.getContext('2d');
  const place = canvas.parentElement;
  const { width, layout, measure } = shown;
  if (!context || !place || width === 0) return before;
  const ratio = devicePixelRatio || 1;
  const high = layout.total + 4;
  const look = `${ratio} ${width} ${measure} ${getComputedStyle(place).color}`;
  const kept = before?.look === look && isSameShape(before.layout, layout) ? before : undefined;
  if (!kept) {
    canvas.width = Math.round(width * ratio);
    canvas.height = Math.round(high * ratio);
    canvas.style.height = `${high}px`;
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
  }
  const colors = kept?.colors ?? resolveMapColors(place);
  const scene = {
    layout,
    measure,
    colors,
    heading: (name: string, count: number) => `${name || strings.noClass}  ${formatCount(count)}`,
    line: (node: MapNode) =>
      node.state === 'ready'
        ? strings.card(formatPercent(node[measure]), node.allocations)
        : stateStrings.nodes[node.state],
  };
  drawNodeMap(context, scene, kept?.layout);
  return { ...shown, look, colors };
}
