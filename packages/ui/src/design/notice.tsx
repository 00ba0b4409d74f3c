// SPDX-License-Identifier: MPL-2.0
// Something to know: inside a page, or after an action for a moment in the corner.

import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { designTexts as texts } from '../strings/design.ts';
import { Shape, type Tone } from './badge.tsx';
import { Button } from './button.tsx';

interface NoticeProps {
  readonly tone: Tone;
  readonly title: ComponentChildren;
  readonly children?: ComponentChildren;
  /** what can be done about it */
  readonly actions?: ComponentChildren;
}

export function Notice({ tone, title, children, actions }: NoticeProps): JSX.Element {
  return (
    <div class={`notice ${tone}`} role={tone === 'bad' ? 'alert' : undefined}>
      <Shape tone={tone} />
      <div class="notice-text">
        <strong>{title}</strong>
        {children !== undefined && <div>{children}</div>}
      </div>
      {actions !== undefined && <div class="actions">{actions}</div>}
    </div>
  );
}

/** A list or page without content: why, and the next step. */
export function Empty(props: {
  readonly title: string;
  readonly children?: ComponentChildren;
  readonly actions?: ComponentChildren;
}): JSX.Element {
  return (
    <div class="empty">
      <strong>{props.title}</strong>
      {props.children !== undefined && <p>{props.children}</p>}
      {props.actions !== undefined && <div class="actions">{props.actions}</div>}
    </div>
  );
}

/** Grey lines where text will be. */
export function Loading({ lines = 3 }: { readonly lines?: number }): JSX.Element {
  return (
    <div class="loading" role="status" aria-label={texts.loading}>
      {Array.from({ length: lines }, (_, i) => (
        <span key={i} />
      ))}
    </div>
  );
}

interface Said {
  readonly id: number;
  readonly tone: Tone;
  readonly text: string;
}

const said = new EventTarget();
let lastId = 0;
/** Milliseconds that a word of success stays; a failure stays until it is dismissed. */
const shownMs = 6000;

/** Tells in the corner how an action ended. */
export function say(tone: Tone, text: string): void {
  lastId += 1;
  said.dispatchEvent(new CustomEvent<Said>('say', { detail: { id: lastId, tone, text } }));
}

/** The corner. Once in the frame. */
export function Messages(): JSX.Element {
  const [list, setList] = useState<readonly Said[]>([]);
  useEffect(() => {
    const drop = (id: number): void => setList((now) => now.filter((each) => each.id !== id));
    const add = (event: Event): void => {
      const { detail } = event as CustomEvent<Said>;
      setList((now) => [...now.slice(-3), detail]);
      if (detail.tone !== 'bad') setTimeout(() => drop(detail.id), shownMs);
    };
    said.addEventListener('say', add);
    return () => said.removeEventListener('say', add);
  }, []);
  return (
    <div class="messages" role="status">
      {list.map(({ id, tone, text }) => (
        <div key={id} class={`message ${tone}`}>
          <Shape tone={tone} />
          <span>{text}</span>
          <Button
            kind="quiet"
            small
            icon="close"
            label={texts.dismiss}
            onClick={() => setList((now) => now.filter((each) => each.id !== id))}
          />
        </div>
      ))}
    </div>
  );
}
