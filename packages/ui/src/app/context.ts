// SPDX-License-Identifier: MPL-2.0
// The context that the application frame provides to pages.

import { createContext } from 'preact';
import { useContext, useEffect } from 'preact/hooks';
import { frameStrings } from '../strings/frame.ts';
import type { CurrentUser } from './session/session.ts';

/** What the application frame provides to pages: the current user and the sign-in dialog. */
export interface FrameState {
  readonly user: CurrentUser;
  /** Opens the sign-in dialog over the current page. */
  readonly signIn: () => void;
}

/** Preact context that carries the current user and the sign-in action. */
export const FrameContext = createContext<FrameState | undefined>(undefined);

/** Returns the current user and the sign-in action. Throws outside the application frame. */
export function useFrame(): FrameState {
  const frame = useContext(FrameContext);
  if (!frame) throw new Error('useFrame requires a FrameContext provider');
  return frame;
}

/** Sets the window title. Pass the most specific part first, because tabs truncate it. */
export function useTitle(...parts: readonly string[]): void {
  const text = [...parts, frameStrings.product].filter((part) => part !== '').join(' · ');
  useEffect(() => {
    document.title = text;
  }, [text]);
}
