// SPDX-License-Identifier: MPL-2.0
// The impact preview of the drain dialog.

import {
  type DrainWarning,
  type Impact,
  interruptionWarnings,
  soleRoleWarnings,
  strandedWarnings,
  weakenedWarnings,
} from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice } from '../../../app/index.ts';
import { Notice, StatusIcon, type Tone, useClipped } from '../../../design/index.ts';
import type { useLive } from '../../../live/index.ts';
import { impactStrings as strings } from '../../../strings/nodes.ts';

/** Number of groups that a warning lists at first. */
const maxNamed = 8;

interface DrainProps {
  readonly preview: Pick<ReturnType<typeof useLive>, 'error' | 'retry' | 'old'> & {
    readonly value?: Impact | undefined;
  };
  /** 0 for none, and negative to force the drain. */
  readonly deadline: number;
}

/** Shows the server's preview of a drain, with the warnings that `serai node drain` prints. */
export function ImpactView({
  preview: { value: impact, error, retry, old },
  deadline,
}: DrainProps): JSX.Element {
  if (!impact || old)
    return error === undefined ? (
      <p class="muted">{strings.checking}</p>
    ) : (
      <ProblemNotice error={error} retry={retry} />
    );
  const allocations = impact.Allocations ?? [];
  const warnings = [
    ...soleRoleWarnings(impact),
    ...interruptionWarnings(impact),
    ...strandedWarnings(impact),
    ...weakenedWarnings(impact, deadline),
  ];
  const gaps = (impact.Services ?? []).filter(({ Left }) => Left === 0);
  return (
    <div class="impact">
      {allocations.length + impact.Hidden === 0 && <p>{strings.nothing}</p>}
      <ul class="impact-counts">{countsOf(impact)}</ul>
      {warnings.map((warning) => (
        <Warning key={warning.title} warning={warning} />
      ))}
      {gaps.length > 0 && (
        <Notice tone="warn" title={strings.unavailable}>
          {[...new Set(gaps.map(({ Name, Namespace }) => `${Name} (${Namespace})`))].join(', ')}
        </Notice>
      )}
    </div>
  );
}

function Warning({
  warning: { title, groups, needsVolumes },
}: {
  readonly warning: DrainWarning;
}): JSX.Element {
  const { shown, more } = useClipped(groups, maxNamed);
  return (
    <Notice tone="warn" title={title}>
      {shown.map((line) => (
        <p key={line} class="long">
          {line}
        </p>
      ))}
      {more}
      {needsVolumes && <p>{strings.moveVolumes}</p>}
    </Notice>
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
