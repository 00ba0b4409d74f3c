// SPDX-License-Identifier: MPL-2.0
// What deleting or saving an object would remove, leave behind or weaken.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Notice } from '../design/index.ts';
import { useLive } from '../live/index.ts';
import { changeImpactStrings as strings } from '../strings/objects.ts';

/** Delay in milliseconds after the last edit before its impact is requested. */
const debounceMs = 400;

/** Shows the impact of deleting an object or, given `saved`, of saving that. It shows nothing to a token that may not ask. */
export function ChangeImpact(props: {
  readonly kind: string;
  readonly name: string;
  readonly saved?: object;
}): JSX.Element {
  const current = JSON.stringify([props.name, props.saved ? JSON.stringify(props.saved) : '']);
  const [settled, settle] = useState(current);
  useEffect(() => {
    const timer = setTimeout(() => settle(current), debounceMs);
    return () => clearTimeout(timer);
  }, [current]);
  const [Name, Spec] = JSON.parse(settled) as [string, string];
  const { value } = useLive(routes.overview.changeImpact, {
    body: { Kind: props.kind, Name, Spec, Cascade: false },
  });
  const sections = [
    [strings.inUse, value?.InUse],
    [strings.removed, value?.Removed],
    [props.saved ? strings.inherited : strings.kept, value?.Kept],
    [strings.weakened, value?.Weakened],
  ] as const;
  return (
    <>
      {sections.map(([title, lines]) =>
        lines?.length ? (
          <Notice key={title} tone="warn" title={title}>
            {lines.map((line) => (
              <p key={line}>{line}</p>
            ))}
          </Notice>
        ) : null,
      )}
    </>
  );
}
