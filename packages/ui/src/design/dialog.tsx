// SPDX-License-Identifier: MPL-2.0
// Modal dialogs. A confirmation describes the impact first and never focuses the confirm button.

import type { ComponentChildren, JSX } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { designStrings as strings } from '../strings/design.ts';
import { Button } from './button.tsx';
import { Notice } from './notice.tsx';

interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
  readonly footer?: ComponentChildren;
  readonly wide?: boolean;
}

/** A modal dialog with a title, a close button and an optional footer. */
export function Dialog({ title, onClose, children, footer, wide }: DialogProps): JSX.Element {
  const container = useRef<HTMLDialogElement>(null);
  const heading = useId();
  useLayoutEffect(() => {
    const dialog = container.current;
    if (!dialog?.open) dialog?.showModal();
    return () => dialog?.close();
  }, []);
  return (
    <dialog
      ref={container}
      class={wide ? 'dialog wide' : 'dialog'}
      aria-labelledby={heading}
      onCancel={(event) => {
        event.preventDefault();
        onClose();
      }}
      closedby="any"
    >
      <div class="dialog-body">
        <header>
          <h2 id={heading}>{title}</h2>
          <Button kind="quiet" icon="close" label={strings.close} onClick={onClose} />
        </header>
        <div class="dialog-content">{children}</div>
        {footer !== undefined && <footer class="actions">{footer}</footer>}
      </div>
    </dialog>
  );
}

interface ConfirmProps {
  readonly title: string;
  /** Describes the impact of the action. */
  readonly children: ComponentChildren;
  /** Label of the confirm button, such as "Stop job". */
  readonly action: string;
  readonly danger?: boolean;
  /** Disables the confirm button while the impact is loading. */
  readonly loading?: boolean;
  /** Text that the user must type to confirm an irreversible action. */
  readonly typed?: { readonly text: string; readonly label: string } | undefined;
  /**
   * Identifies the state of the object that the dialog acts on, such as its modify index. If it changes while the dialog
   * is open, the dialog says so and can't be confirmed.
   */
  readonly revision?: string | number | undefined;
  /** Performs the action. On failure, the dialog stays open and shows the error. */
  readonly run: () => Promise<unknown>;
  readonly onClose: () => void;
}

/** A dialog that asks for confirmation, runs the action and shows its error, if any. */
export function ConfirmDialog(props: ConfirmProps): JSX.Element {
  const [busy, setBusy] = useState(false);
  const [failure, setFailure] = useState('');
  const [typed, setTyped] = useState('');
  const field = useId();
  const opened = useRef(props.revision);
  opened.current ??= props.revision;
  // While the action runs, the change is its own.
  const isOutdated = !busy && opened.current !== props.revision;
  const ready = props.typed === undefined || typed.trim() === props.typed.text;
  const run = async (): Promise<void> => {
    setBusy(true);
    setFailure('');
    try {
      await props.run();
      props.onClose();
    } catch (error) {
      setFailure(error instanceof Error ? error.message : String(error));
    } finally {
      setBusy(false);
    }
  };
  return (
    <Dialog
      title={props.title}
      onClose={props.onClose}
      footer={
        <>
          <Button onClick={props.onClose}>{strings.cancel}</Button>
          <Button
            kind={props.danger ? 'danger' : 'main'}
            busy={busy || props.loading === true}
            disabledReason={isOutdated ? strings.outdated : ready ? undefined : props.typed?.label}
            onClick={() => void run()}
          >
            {props.action}
          </Button>
        </>
      }
    >
      {isOutdated && <Notice tone="warn" title={strings.outdated} />}
      {props.children}
      {props.typed && (
        <p class="field">
          <label for={field}>{props.typed.label}</label>
          <input
            id={field}
            value={typed}
            autocomplete="off"
            spellcheck={false}
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
        </p>
      )}
      {failure !== '' && <Notice tone="bad" title={failure} />}
    </Dialog>
  );
}
