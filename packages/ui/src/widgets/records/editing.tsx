// SPDX-License-Identifier: MPL-2.0
// The edit of a stored object, which someone else may change or delete meanwhile.

import { ApiError } from '@serai/api';
import type { ComponentChildren, JSX } from 'preact';
import { type Draft, useDraft } from '../../app/index.ts';
import { Conflict } from '../../design/index.ts';
import type { LiveResult } from '../../live/index.ts';
import { Loaded } from '../../objects/index.ts';
import { conflictStrings as strings } from '../../strings/design.ts';

type Stored = { readonly ModifyIndex: number };

/** The state of a form that edits an object. */
export interface Edit<T> {
  /** The current version, or undefined if it was deleted. */
  readonly stored: T | undefined;
  /** The draft, or else the current version. It has the modify index that the edit began with. */
  readonly value: T;
  readonly draft: Draft<T>;
  /** Render this. It shows both versions if the draft is based on an older one. */
  readonly conflict: JSX.Element | false;
  /** Set during a conflict. */
  readonly disabledReason: string | undefined;
}

/** Compares a form's draft with the stored object. `describe` returns a version as text. */
export function conflictOf<T extends Stored>(
  draft: Draft<T>,
  stored: T | undefined,
  describe: (version: T) => string,
): Pick<Edit<T>, 'conflict' | 'disabledReason'> {
  const mine = draft.value;
  const ModifyIndex = stored?.ModifyIndex ?? 0;
  if (!mine || mine.ModifyIndex === ModifyIndex) return { conflict: false, disabledReason: undefined };
  return {
    conflict: (
      <Conflict
        theirs={stored && describe(stored)}
        mine={describe(mine)}
        onKeep={() => draft.set({ ...mine, ModifyIndex })}
        onDiscard={draft.discard}
      />
    ),
    disabledReason: strings.unresolved,
  };
}

/** Loads the object of a page's form, and keeps its draft. A draft outlasts the object's deletion. */
export function Editing<T extends Stored>(props: {
  /** Identifies the draft. */
  readonly name: string;
  readonly result: LiveResult<T>;
  /** Replaces the result for a new object. */
  readonly blank: T | undefined;
  readonly describe: (version: T) => string;
  /** See `useDraft`. */
  readonly documentOf?: (version: T) => string;
  readonly children: (edit: Edit<T>) => ComponentChildren;
}): JSX.Element {
  const { result } = props;
  const draft = useDraft(props.name, props.documentOf);
  const isGone = result.error instanceof ApiError && result.error.status === 404;
  const stored = props.blank ?? (isGone ? undefined : result.value);
  const shown = isGone ? { value: draft.value, ...(draft.value && { error: undefined }) } : { value: stored };
  return (
    <Loaded result={{ ...result, ...shown } as LiveResult<T>}>
      {(value) =>
        props.children({
          stored,
          value: draft.value ?? value,
          draft,
          ...conflictOf(draft, stored, props.describe),
        })
      }
    </Loaded>
  );
}

/** Formats the labeled parts of a version for a conflict, without the empty ones. */
export const labeledLines = (
  parts: readonly (readonly [label: string, text: string | undefined])[],
): string =>
  parts
    .flatMap(([label, text]) => (text ? [`${label}:${text.includes('\n') ? '\n' : ' '}${text}`] : []))
    .join('\n');
