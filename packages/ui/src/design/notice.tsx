// SPDX-License-Identifier: MPL-2.0
// Feedback components: inline notices, empty states, loading placeholders and toasts.

import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { designStrings as strings } from '../strings/design.ts';
import { StatusIcon, type Tone } from './badge.tsx';
import { Button } from './button.tsx';

interface NoticeProps {
  readonly tone: Tone;
  readonly title: ComponentChildren;
  readonly children?: ComponentChildren;
  /** Buttons that resolve the notice. */
  readonly actions?: ComponentChildren;
}

/** An inline message with a status icon and optional buttons. */
export function Notice({ tone, title, children, actions }: NoticeProps): JSX.Element {
  return (
    <div class={`notice ${tone}`} role={tone === 'bad' ? 'alert' : undefined}>
      <StatusIcon tone={tone} />
      <div class="notice-text">
        <strong>{title}</strong>
        {children !== undefined && <div>{children}</div>}
      </div>
      {actions !== undefined && <div class="actions">{actions}</div>}
    </div>
  );
}

/** Placeholder for an empty list or page, with an explanation and a next step. */
export function EmptyState(props: {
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

/** Gray skeleton lines shown while content is loading. */
export function Loading({ lines = 3 }: { readonly lines?: number }): JSX.Element {
  return (
    <div class="loading" role="status" aria-label={strings.loading}>
      {Array.from({ length: lines }, (_, i) => (
        <span key={i} />
      ))}
    </div>
  );
}

interface Toast {
  readonly id: number;
  readonly tone: Tone;
  readonly text: string;
  readonly about: string;
}

const toastEvents = new EventTarget();
let lastId = 0;
/** How long a toast is shown, in milliseconds. Errors stay until they are dismissed or the user leaves the page. */
const shownMs = 6000;

/** How long after a successful action its effects are expected, in milliseconds. */
const effectMs = 3000;
let succeededAt = 0;

/** Whether an action of the web UI's user has just succeeded, so that changes to the page are probably its result. */
export const hasJustActed = (): boolean => Date.now() - succeededAt < effectMs;

/** Shows a toast with the result of an action. It replaces an earlier one that is `about` the same. */
export function showToast(tone: Tone, text: string, about = text): void {
  lastId += 1;
  if (tone === 'good') succeededAt = Date.now();
  toastEvents.dispatchEvent(new CustomEvent<Toast>('say', { detail: { id: lastId, tone, text, about } }));
}

/** Renders the current toasts. The application frame mounts it once, and passes the current page's path. */
export function Toasts({ path }: { readonly path: string }): JSX.Element {
  const [list, setList] = useState<readonly Toast[]>([]);
  useEffect(() => setList((now) => now.filter(({ tone }) => tone !== 'bad')), [path]);
  useEffect(() => {
    const drop = (id: number): void => setList((now) => now.filter((each) => each.id !== id));
    const add = (event: Event): void => {
      const { detail } = event as CustomEvent<Toast>;
      setList((now) => [
        ...now.filter(({ text, about }) => text !== detail.text && about !== detail.about).slice(-3),
        detail,
      ]);
      if (detail.tone !== 'bad') setTimeout(() => drop(detail.id), shownMs);
    };
    toastEvents.addEventListener('say', add);
    return () => toastEvents.removeEventListener('say', add);
  }, []);
  return (
    <div class="messages" role="status">
      {list.map(({ id, tone, text }) => (
        <div key={id} class={`message ${tone}`}>
          <StatusIcon tone={tone} />
          <span>{text}</span>
          <Button
            kind="quiet"
            small
            icon="close"
            label={strings.dismiss}
            onClick={() => setList((now) => now.filter((each) => each.id !== id))}
          />
        </div>
      ))}
    </div>
  );
}
