// SPDX-License-Identifier: MPL-2.0
// The impact preview of the drain dialog.

import { type Impact, type RouteInput, routes } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice, pageOf } from '../../../app/index.ts';
import { Notice, Shape, type Tone } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { impactTexts as texts } from '../../../strings/nodes.ts';

/** Maximum number of unplaceable allocations that are listed. */
const maxNamed = 8;

/** Shows which allocations and services an action would affect, as computed by the server. */
export function ImpactView({
  query,
}: {
  readonly query: NonNullable<RouteInput<typeof routes.overview.impact>['query']>;
}): JSX.Element {
  const { value: impact, error, again } = useLive(routes.overview.impact, { query });
  if (!impact)
    return error === undefined ? (
      <p class="muted">{texts.looking}</p>
    ) : (
      <ProblemNotice error={error} again={again} />
    );
  const allocations = impact.Allocations ?? [];
  const waiting = allocations.filter(({ Fate }) => Fate === 'waits');
  const gaps = (impact.Services ?? []).filter(({ Left }) => Left === 0);
  return (
    <div class="impact">
      {allocations.length + impact.Hidden === 0 && <p>{texts.nothing}</p>}
      <ul class="impact-counts">{countsOf(impact)}</ul>
      {waiting.length > 0 && (
        <ul class="impact-list">
          {waiting.slice(0, maxNamed).map(({ ID, JobID, Namespace, Why }) => (
            <li key={ID}>
              <a href={pageOf.job({ ID: JobID, Namespace })}>{JobID}</a> <span class="muted">{Why}</span>
            </li>
          ))}
        </ul>
      )}
      {gaps.length > 0 && (
        <Notice tone="warn" title={texts.gaps}>
          {gaps.map(({ Name }) => Name).join(', ')}
        </Notice>
      )}
    </div>
  );
}

const fates: readonly (readonly [fate: 'moves' | 'waits' | 'ends' | 'restarts', tone: Tone])[] = [
  ['moves', 'good'],
  ['waits', 'bad'],
  ['ends', 'off'],
  ['restarts', 'busy'],
];

function countsOf({ Allocations, Hidden }: Impact): JSX.Element[] {
  const lines = fates.flatMap(([fate, tone]) => {
    const count = (Allocations ?? []).filter(({ Fate }) => Fate === fate).length;
    return count === 0 ? [] : [{ tone, text: texts[fate](count) }];
  });
  if (Hidden > 0) lines.push({ tone: 'off', text: texts.hidden(Hidden) });
  return lines.map(({ tone, text }) => (
    <li key={text}>
      <Shape tone={tone} /> {text}
    </li>
  ));
}
