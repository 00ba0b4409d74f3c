// SPDX-License-Identifier: MPL-2.0
// What every page may ask of the frame.

import { createContext } from 'preact';
import { useContext, useEffect } from 'preact/hooks';
import { frameTexts } from '../strings/frame.ts';
import type { Who } from './session/session.ts';

export interface Frame {
  readonly who: Who;
  /** Opens the sign-in over the page, which stays. */
  readonly signIn: () => void;
}

export const FrameContext = createContext<Frame | undefined>(undefined);

export function useFrame(): Frame {
  const frame = useContext(FrameContext);
  if (!frame) throw new Error('there is no frame around this component');
  return frame;
}

/** Title of the window: the object first, since tabs are narrow. */
export function useTitle(...parts: readonly string[]): void {
  const text = [...parts, frameTexts.product].filter((part) => part !== '').join(' · ');
  useEffect(() => {
    document.title = text;
  }, [text]);
}
