// SPDX-License-Identifier: MPL-2.0
// Shows that an object changed while it was being edited.

import type { JSX } from 'preact';
import { conflictStrings as strings } from '../strings/design.ts';
import { Button } from './button.tsx';
import { Notice } from './notice.tsx';

interface ConflictProps {
  /** The stored version as text, or undefined if the object was deleted. */
  readonly theirs: string | undefined;
  /** What saving the draft would store, as text. */
  readonly mine: string;
  /** Bases the draft on the stored version, so that it can be saved. Undefined if that is impossible. */
  readonly onKeep: (() => void) | undefined;
  readonly onDiscard: () => void;
}

/** Shows someone else's version of an object beside the user's draft, and asks which one to continue with. */
export function Conflict({ theirs, mine, onKeep, onDiscard }: ConflictProps): JSX.Element {
  return (
    <div class="conflict" role="alert">
      <Notice tone="warn" title={theirs === undefined ? strings.deleted : strings.changed} />
      {theirs !== undefined && (
        <div class="versions">
          <Version title={strings.theirs} text={theirs} other={mine} />
          <Version title={strings.mine} text={mine} other={theirs} />
        </div>
      )}
      <div class="actions">
        {onKeep && <Button onClick={onKeep}>{strings.keep}</Button>}
        <Button onClick={onDiscard}>{strings.discard}</Button>
      </div>
    </div>
  );
}

/** One version, with the lines marked that the other lacks. */
function Version({ title, text, other }: Readonly<Record<'title' | 'text' | 'other', string>>): JSX.Element {
  const shared = new Set(other.split('\n'));
  return (
    <figure aria-label={title}>
      <figcaption>{title}</figcaption>
      <pre>
        {text.split('\n').map((line) => (shared.has(line) ? `${line}\n` : [<mark>{line}</mark>, '\n']))}
      </pre>
    </figure>
  );
}
