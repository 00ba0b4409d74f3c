// SPDX-License-Identifier: MPL-2.0
// The drawing of the mesh.

import type { MeshEdge, MeshGraph } from '@serai/api';
import type { JSX } from 'preact';
import { type Tone, truncateMiddle } from '../../design/index.ts';
import { meshStrings as strings } from '../../strings/mesh.ts';
import { layOutMesh, meshServiceTone } from './mesh-layout.ts';

/** Maximum number of services that the web UI draws in its mesh graph. */
const maxDrawnServices = 80;
/** Sizes in pixels. */
const box = { width: 184, height: 48, stepX: 264, stepY: 68, margin: 4 };

/** Returns the color of a mesh connection in the web UI: denied, allowed with failures, or allowed. */
export const edgeTone = ({ Allowed, Failed }: MeshEdge): Tone =>
  Allowed ? (Failed > 0 ? 'warn' : 'good') : 'bad';

/** Draws the mesh's services, with an arrow from each caller to what it calls. Denied connections are dashed. */
export function MeshDrawing({ graph }: { readonly graph: MeshGraph }): JSX.Element {
  const edges = graph.Edges ?? [];
  const services = new Map(
    (graph.Services ?? []).map((service) => [`${service.Namespace}/${service.Name}`, service]),
  );
  const names = [
    ...new Set([...services.keys(), ...edges.flatMap(({ Source, Destination }) => [Source, Destination])]),
  ];
  if (names.length > maxDrawnServices) return <p class="muted">{strings.tooLarge}</p>;
  const cells = layOutMesh(names, edges);
  const at = (name: string): { x: number; y: number } => ({
    x: box.margin + (cells.get(name)?.column ?? 0) * box.stepX,
    y: box.margin + (cells.get(name)?.row ?? 0) * box.stepY,
  });
  const width = Math.max(...names.map((name) => at(name).x)) + box.width + box.margin;
  const height = Math.max(...names.map((name) => at(name).y)) + box.stepY;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a region that scrolls must be reachable by keyboard
    <div class="mesh-graph" tabIndex={0} role="img" aria-label={strings.graph(names.length, edges.length)}>
      <svg width={width} height={height} aria-hidden="true">
        {edges.map((edge) => (
          <Arrow
            key={`${edge.Source} ${edge.Destination}`}
            tone={edgeTone(edge)}
            from={at(edge.Source)}
            to={at(edge.Destination)}
          />
        ))}
        {names.map((name) => {
          const { x, y } = at(name);
          const service = services.get(name);
          const tone = meshServiceTone(service);
          const hasCount = service !== undefined && tone !== 'off';
          return (
            <g key={name} class={tone}>
              <rect x={x} y={y} width={box.width} height={box.height} rx="6" />
              <text x={x + 10} y={y + (hasCount ? 20 : 28)}>
                {truncateMiddle(name || strings.unknownSource, 23)}
              </text>
              {hasCount && (
                <text x={x + 10} y={y + 38}>
                  {strings.healthy(service.Healthy, service.Instances)}
                </text>
              )}
            </g>
          );
        })}
      </svg>
    </div>
  );
}

type Corner = { readonly x: number; readonly y: number };

function Arrow({
  tone,
  from,
  to,
}: {
  readonly tone: Tone;
  readonly from: Corner;
  readonly to: Corner;
}): JSX.Element {
  const isForward = to.x > from.x;
  const sign = isForward ? 1 : -1;
  const [x1, x2] = isForward ? [from.x + box.width, to.x] : [from.x, to.x + box.width];
  // Arrows in opposite directions must not cover each other.
  const middle = box.height / 2 + (isForward ? 0 : 12);
  const y1 = from.y + middle;
  const y2 = to.y + middle;
  // An arrow that skips a column bends around the boxes in between.
  const bend = Math.abs(to.x - from.x) > box.stepX && y1 === y2 ? box.height : 0;
  return (
    <g class={tone}>
      <path d={`M${x1} ${y1}C${x1 + 40 * sign} ${y1 + bend} ${x2 - 40 * sign} ${y2 + bend} ${x2} ${y2}`} />
      <path d={`M${x2 - 7 * sign} ${y2 - 4}L${x2} ${y2}L${x2 - 7 * sign} ${y2 + 4}`} />
    </g>
  );
}
