// SPDX-License-Identifier: MPL-2.0
// Keyboard shortcuts. They only navigate or open dialogs, and never change the cluster.

import { useLayoutEffect, useRef } from 'preact/hooks';
import { getPreference } from '../design/index.ts';

/**
 * The web UI's keyboard shortcut handlers by key combination: `g j` is a sequence and `ctrl+k` a chord. Cmd counts as
 * Ctrl.
 */
export type Shortcuts = Readonly<Record<string, () => void>>;

/** Maximum time between the two keys of a sequence, in milliseconds. */
const pairMs = 1000;

/** Registers global keyboard shortcuts before the first paint. */
export function useShortcuts(shortcuts: Shortcuts): void {
  useLayoutEffect(() => {
    let first = '';
    let firstAt = 0;
    const press = (event: KeyboardEvent): void => {
      const key = nameOf(event);
      if (key === '' || (isWriting(event) && !key.startsWith('ctrl+'))) return;
      if (getPreference('keys') === 'off' && !key.startsWith('ctrl+')) return;
      const pair = event.timeStamp - firstAt < pairMs ? `${first} ${key}` : '';
      const run = shortcuts[pair] ?? shortcuts[key];
      first = run ? '' : key;
      firstAt = event.timeStamp;
      if (!run) return;
      event.preventDefault();
      run();
    };
    addEventListener('keydown', press);
    return () => removeEventListener('keydown', press);
  }, [shortcuts]);
}

/** Moves the focus to the main content after navigation, if the focused element was removed. */
export function useFocusAfterNavigation(path: string): void {
  const before = useRef(path);
  useLayoutEffect(() => {
    if (before.current === path) return;
    before.current = path;
    if (document.activeElement === document.body)
      document.getElementById('content')?.focus({ preventScroll: true });
  }, [path]);
}

function nameOf({ key, ctrlKey, metaKey, altKey }: KeyboardEvent): string {
  if (altKey || key.length > 1) return '';
  return ctrlKey || metaKey ? `ctrl+${key.toLowerCase()}` : key;
}

function isWriting({ target }: KeyboardEvent): boolean {
  const element = target as HTMLElement | null;
  return element?.closest?.('input, textarea, select, [contenteditable], dialog') != null;
}

/** Moves the focus to the next or previous table row link, for the `j` and `k` shortcuts. */
export function focusAdjacentRow(step: 1 | -1): void {
  const links = [...document.querySelectorAll<HTMLElement>('main .row-link')];
  const at = links.indexOf(document.activeElement as HTMLElement);
  const next = at < 0 ? (step > 0 ? 0 : links.length - 1) : at + step;
  links[Math.max(0, Math.min(links.length - 1, next))]?.focus();
}
