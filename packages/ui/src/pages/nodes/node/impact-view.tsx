// SPDX-License-Identifier: MPL-2.0
// The impact preview of the drain dialog.

import { type Impact, type RouteInput, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, ProblemNotice } from '../../../app/index.ts';
import { Notice, StatusIcon, type Tone } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { impactStrings as strings } from '../../../strings/nodes.ts';

/** Maximum number of unplaceable allocations that are listed. */
const maxNamed = 8;

/** Shows which allocations and services an action such as a node drain would affect, as computed by the server. */
export function ImpactView({
  query,
}: {
  readonly query: NonNullable<RouteInput<typeof routes.overview.impact>['query']>;
}): JSX.Element {
  const { value: impact, error, retry } = useLive(routes.overview.impact, { query });
  if (!impact)
    return error === undefined ? (
      <p class="muted">{strings.checking}</p>
    ) : (
      <ProblemNotice error={error} retry={retry} />
    );
  const allocations = impact.Allocations ?? [];
  // Allocations of one job usually wait for the same reason, which is listed once.
  const waiting = [
    ...new Map(
      allocations
        .filter(({ Fate }) => Fate === 'waits')
        .map((each) => [`${each.Namespace} ${each.JobID} ${each.Why}`, each]),
    ).values(),
  ];
  const gaps = (impact.Services ?? []).filter(({ Left }) => Left === 0);
  return (
    <div class="impact">
      {allocations.length + impact.Hidden === 0 && <p>{strings.nothing}</p>}
      <ul class="impact-counts">{countsOf(impact)}</ul>
      {waiting.length > 0 && (
        <ul class="impact-list">
          {waiting.slice(0, maxNamed).map(({ ID, JobID, Namespace, Why }) => (
            <li key={ID}>
              <a href={linkTo.job({ ID: JobID, Namespace })}>{JobID}</a> <span class="tag">{Namespace}</span>{' '}
              <span class="muted">{Why}</span>
            </li>
          ))}
        </ul>
      )}
      {gaps.length > 0 && (
        <Notice tone="warn" title={strings.unavailable}>
          {[...new Set(gaps.map(({ Name, Namespace }) => `${Name} (${Namespace})`))].join(', ')}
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
    return count === 0 ? [] : [{ tone, text: strings[fate](count) }];
  });
  if (Hidden > 0) lines.push({ tone: 'off', text: strings.hidden(Hidden) });
  return lines.map(({ tone, text }) => (
    <li key={text}>
      <StatusIcon tone={tone} /> {text}
    </li>
  ));
}
