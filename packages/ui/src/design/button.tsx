// SPDX-License-Identifier: MPL-2.0
// Buttons and links that look like them.

import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { designStrings as strings } from '../strings/design.ts';
import { Icon, type IconName } from './icon.tsx';

interface ButtonStyle {
  /** `main` is the primary action, `danger` stops or deletes something, and `quiet` has no background. */
  readonly kind?: 'plain' | 'main' | 'danger' | 'quiet';
  readonly icon?: IconName | undefined;
  readonly small?: boolean;
  readonly title?: string | undefined;
}

interface ButtonProps extends ButtonStyle {
  readonly children?: ComponentChildren;
  /** Accessible name. Required for an icon-only button. */
  readonly label?: string;
  readonly type?: 'button' | 'submit';
  /** Disables the button and shows this reason as its tooltip. It stays focusable, so that the reason can be read. */
  readonly disabledReason?: string | undefined;
  readonly busy?: boolean;
  readonly pressed?: boolean;
  /** Accepts rapid clicks, as a Next button must. Other buttons ignore the second click of a double click. */
  readonly repeatable?: boolean;
  readonly onClick?: () => void;
}

const classOf = ({ kind = 'plain', small }: ButtonStyle, iconOnly: boolean): string =>
  `button ${kind}${small ? ' small' : ''}${iconOnly ? ' square' : ''}`;

/** The web UI's standard button, with an optional icon, a busy state and a tooltip that explains why it is disabled. */
export function Button(props: ButtonProps): JSX.Element {
  const { children, icon, label, disabledReason, busy, onClick, pressed } = props;
  const stopped = disabledReason !== undefined || busy === true;
  return (
    <button
      type={props.type ?? 'button'}
      class={classOf(props, children === undefined)}
      title={disabledReason ?? props.title ?? label}
      aria-label={label}
      aria-disabled={stopped}
      aria-pressed={pressed}
      aria-busy={busy}
      onClick={(event) => {
        const isRepeat = event.detail > 1 && !props.repeatable;
        if (stopped || isRepeat) event.preventDefault();
        else onClick?.();
      }}
    >
      {busy ? <span class="spinner" aria-hidden="true" /> : icon && <Icon name={icon} />}
      {children}
    </button>
  );
}

/** A link styled as a button. */
export function LinkButton(
  props: ButtonStyle & {
    readonly href: string;
    readonly children?: ComponentChildren;
    readonly label?: string;
  },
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

/** An icon button that copies `text` to the clipboard. */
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
      label={done ? strings.copied : (label ?? strings.copy)}
      onClick={() => void copy()}
    />
  );
}

/** Copies text. The Clipboard API requires HTTPS or localhost, so other origins copy a selection instead. */
async function copyText(text: string): Promise<void> {
  if (navigator.clipboard) return await navigator.clipboard.writeText(text);
  const field = document.createElement('textarea');
  field.value = text;
  document.body.append(field);
  field.select();
  document.execCommand('copy');
  field.remove();
}
