// SPDX-License-Identifier: MPL-2.0
// The marker of a form with unsaved input.

import type { JSX } from 'preact';
import { Button } from '../design/index.ts';
import { frameStrings as strings } from '../strings/frame.ts';

/** A button that discards a form's unsaved input. It is shown only while there is any. */
export function DiscardDraft({
  draft,
  onDiscard,
}: {
  readonly draft: { readonly value: unknown; readonly discard: () => void };
  readonly onDiscard?: () => void;
}): JSX.Element | null {
  if (draft.value === undefined) return null;
  const discard = (): void => {
    draft.discard();
    onDiscard?.();
  };
  return (
    <Button kind="quiet" onClick={discard}>
      {strings.discard}
    </Button>
  );
}
