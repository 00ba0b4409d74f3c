// SPDX-License-Identifier: MPL-2.0
// Buttons and links that look like them.

import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { designTexts as texts } from '../strings/design.ts';
import { Icon, type IconName } from './icon.tsx';

interface Looks {
  /** main: the one thing most people came for. danger: ends or deletes something. quiet: no ground of its own. */
  readonly kind?: 'plain' | 'main' | 'danger' | 'quiet';
  readonly icon?: IconName | undefined;
  readonly small?: boolean;
  readonly title?: string | undefined;
}

interface ButtonProps extends Looks {
  readonly children?: ComponentChildren;
  /** needed when there is only an icon */
  readonly label?: string;
  readonly type?: 'button' | 'submit';
  /** A reason: shown, and the button does nothing. It stays focusable, so that the reason can be read. */
  readonly refused?: string | undefined;
  readonly busy?: boolean;
  readonly pressed?: boolean;
  readonly onClick?: () => void;
}

const classOf = ({ kind = 'plain', small }: Looks, iconOnly: boolean): string =>
  `button ${kind}${small ? ' small' : ''}${iconOnly ? ' square' : ''}`;

export function Button(props: ButtonProps): JSX.Element {
  const { children, icon, label, refused, busy, onClick, pressed } = props;
  const stopped = refused !== undefined || busy === true;
  return (
    <button
      type={props.type ?? 'button'}
      class={classOf(props, children === undefined)}
      title={refused ?? props.title ?? label}
      aria-label={label}
      aria-disabled={stopped}
      aria-pressed={pressed}
      aria-busy={busy}
      onClick={(event) => {
        if (stopped) event.preventDefault();
        else onClick?.();
      }}
    >
      {busy ? <span class="spinner" aria-hidden="true" /> : icon && <Icon name={icon} />}
      {children}
    </button>
  );
}

export function LinkButton(
  props: Looks & { readonly href: string; readonly children?: ComponentChildren; readonly label?: string },
): JSX.Element {
  return (
    <a
      class={classOf(props, props.children === undefined)}
      href={props.href}
      title={props.title ?? props.label}
      aria-label={props.label}
    >
      {props.icon && <Icon name={props.icon} />}
      {props.children}
    </a>
  );
}

/** The text, to the clipboard. */
export function CopyButton({ text, label }: { readonly text: string; readonly label?: string }): JSX.Element {
  const [done, setDone] = useState(false);
  const copy = async (): Promise<void> => {
    await copyText(text);
    setDone(true);
    setTimeout(() => setDone(false), 1500);
  };
  return (
    <Button
      kind="quiet"
      small
      icon={done ? 'check' : 'copy'}
      label={done ? texts.copied : (label ?? texts.copy)}
      onClick={() => void copy()}
    />
  );
}

/** Browsers give the clipboard only to pages over TLS or of this machine; elsewhere a selection is copied. */
async function copyText(text: string): Promise<void> {
  if (navigator.clipboard) return await navigator.clipboard.writeText(text);
  const field = document.createElement('textarea');
  field.value = text;
  document.body.append(field);
  field.select();
  document.execCommand('copy');
  field.remove();
}
