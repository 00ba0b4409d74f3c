// SPDX-License-Identifier: MPL-2.0
// Renders job diffs.

import type { JobDiff } from '@serai/api';
import type { JSX } from 'preact';
import { diffStrings as strings } from '../../strings/objects.ts';
import { type DiffLine, type DiffType, diffLines } from './diff-lines.ts';

const signs: Readonly<Record<DiffType, string>> = { Added: '+', Deleted: '−', Edited: '~', None: ' ' };
const words: Readonly<Record<DiffType, string>> = {
  Added: strings.added,
  Deleted: strings.deleted,
  Edited: strings.edited,
  None: '',
};

/** Shows the differences between two job versions, or the changes in a plan. */
export function JobDiffView({ diff }: { readonly diff: JobDiff }): JSX.Element {
  const lines = diffLines(diff);
  if (lines.length === 0) return <p class="muted">{strings.none}</p>;
  return (
    <ul class="diff">
      {lines.map((line, i) => (
        <Line key={i} line={line} />
      ))}
    </ul>
  );
}

function Line({ line }: { readonly line: DiffLine }): JSX.Element {
  const { change, depth, name, old, effects } = line;
  return (
    <li class={`diff-${change.toLowerCase()}`} style={{ paddingLeft: `${8 + depth * 20}px` }}>
      <span class="diff-sign" aria-hidden="true">
        {signs[change]}
      </span>
      <span class="unseen">{words[change]}</span>
      <span class={old === undefined ? 'diff-head' : 'diff-name'}>{name}</span>
      {old !== undefined && (
        <span class="diff-values">
          {change !== 'Added' && <del>{old || strings.nothing}</del>}
          {change !== 'Deleted' && <ins>{line.new || strings.nothing}</ins>}
        </span>
      )}
      {effects.length > 0 && <span class="tag">{effects.join(', ')}</span>}
    </li>
  );
}
