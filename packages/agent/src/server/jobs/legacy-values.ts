// SPDX-License-Identifier: MPL-2.0
// Handles the values of a Compose project that Serai 0.5.0 wrote, which tracked no `.env` names. Pure.

import { hasCopy, unversionedKey } from '#model';
import type { ProjectRow } from '#state';

type Stored = ReadonlyMap<string, string>;

/** Returns the recorded spans of each key, unless a leader of Serai 0.5.0 has reused it for a value of another length. */
export function validSpans(project: ProjectRow | undefined, stored: Stored) {
  const valid = project?.Spans?.filter(([key, length]) => stored.get(key)?.length === length);
  return new Map(valid?.map(([key, , spans]) => [key, spans]));
}

/** Warns about each item that still contains the old value of an edited name, but has no spans to replace it by. */
export function leftoverWarnings(
  keys: Iterable<string>,
  { stored, spans }: { readonly stored: Stored; readonly spans: ReadonlyMap<string, unknown> },
  edits: ReadonlyMap<string, { readonly old: string; readonly value: string | undefined }>,
): string[] {
  const untraced = [...keys].filter((key) => !spans.has(key));
  return [...edits].flatMap(([name, { old, value = old }]) =>
    untraced
      .filter((key) => hasCopy(stored.get(key) ?? '', old) && !stored.get(key)?.includes(value))
      .map((key) => `${unversionedKey(key)} has the old value of ${name}: set it too if that is a copy`),
  );
}
