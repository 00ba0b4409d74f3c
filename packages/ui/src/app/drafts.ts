// SPDX-License-Identifier: MPL-2.0
// Unsaved form input. It is kept outside the page, so that it survives navigation and a new sign-in with the same
// token. It may contain secrets, so it stays in memory.

import { useReducer } from 'preact/hooks';
import { region } from './location.ts';

const drafts = new Map<string, { readonly value: unknown; readonly document: string | undefined }>();

/** Whether any web UI form has unsaved input. */
export const hasDrafts = (): boolean => drafts.size > 0;

/** Returns the job files and policies among the drafts, which may still be copied after the session has ended. */
export const draftDocuments = (): string =>
  [...drafts.values()].flatMap(({ document }) => document || []).join('\n\n');

const askBeforeUnload = (event: BeforeUnloadEvent): void => {
  if (hasDrafts()) event.preventDefault();
};

/** Discards the unsaved input of all web UI forms. */
export const discardDrafts = (): void => drafts.clear();

/** The unsaved input of one web UI form, and the functions that change or discard it. */
export interface Draft<T> {
  /** Undefined if nothing was typed. */
  readonly value: T | undefined;
  readonly set: (value: T) => void;
  readonly discard: () => void;
}

/**
 * Web UI hook that keeps a form's unsaved input until it is discarded. `name` identifies the edited object, including
 * its namespace. The browser asks before it unloads a tab that holds a draft. `documentOf` returns a text that is
 * worth copying after the session has ended, and never a stored secret.
 */
export function useDraft<T>(name: string, documentOf?: (value: T) => string): Draft<T> {
  const key = `${region()} ${name}`;
  const [, render] = useReducer((count: number) => count + 1, 0);
  return {
    value: drafts.get(key)?.value as T | undefined,
    set: (next) => {
      drafts.set(key, { value: next, document: documentOf?.(next) });
      addEventListener('beforeunload', askBeforeUnload);
      render(undefined as never);
    },
    discard: () => {
      drafts.delete(key);
      render(undefined as never);
    },
  };
}
