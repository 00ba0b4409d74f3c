// SPDX-License-Identifier: MPL-2.0
// User preferences, stored in localStorage. They contain no secrets.

import { useEffect, useState } from 'preact/hooks';
import type { Zone } from './format.ts';

/** This browser's display settings: theme, time zone, and whether keyboard shortcuts are on. */
export interface Preferences {
  readonly theme: 'system' | 'light' | 'dark';
  readonly zone: Zone;
  readonly keys: 'on' | 'off';
}

const allowed: { readonly [K in keyof Preferences]: readonly Preferences[K][] } = {
  theme: ['system', 'light', 'dark'],
  zone: ['local', 'utc'],
  keys: ['on', 'off'],
};
const prefix = 'serai.';
const changed = new EventTarget();

/** Returns a web UI preference stored in this browser, such as the theme, or its default. */
export function getPreference<K extends keyof Preferences>(name: K): Preferences[K] {
  const values = allowed[name];
  const kept = localStorage.getItem(prefix + name);
  return (values.find((value) => value === kept) ?? values[0]) as Preferences[K];
}

/** Stores a web UI preference, such as the theme, in this browser and notifies the components that use it. */
export function setPreference<K extends keyof Preferences>(name: K, value: Preferences[K]): void {
  localStorage.setItem(prefix + name, value);
  applyTheme();
  changed.dispatchEvent(new Event('change'));
}

/** Returns a preference and re-renders when it changes, including in another tab. */
export function usePreference<K extends keyof Preferences>(name: K): Preferences[K] {
  const [value, set] = useState(() => getPreference(name));
  useEffect(() => {
    const look = (): void => set(() => getPreference(name));
    changed.addEventListener('change', look);
    addEventListener('storage', look);
    return () => {
      changed.removeEventListener('change', look);
      removeEventListener('storage', look);
    };
  }, [name]);
  return value;
}

/** Applies the preferred color theme to the document. */
export function applyTheme(): void {
  const theme = getPreference('theme');
  if (theme === 'system') delete document.documentElement.dataset['theme'];
  else document.documentElement.dataset['theme'] = theme;
}
