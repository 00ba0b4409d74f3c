// SPDX-License-Identifier: MPL-2.0
// Modal dialogs. A confirmation describes the impact first and never focuses the confirm button.

import { type ComponentChildren, createContext, type JSX } from 'preact';
import { useContext, useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { designStrings as strings } from '../strings/design.ts';
import { Button } from './button.tsx';
import { Field, FieldProblems } from './field.tsx';
import { Notice, showToast } from './notice.tsx';

/**
 * Returns a promise that resolves when the data that the current render took from a cache has been read again, or
 * undefined if it took none.
 */
export const RefetchContext = createContext<() => Promise<unknown> | undefined>(() => undefined);

interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
  readonly footer?: ComponentChildren;
  readonly wide?: boolean;
  /** Makes the dialog a form, which Enter in a field submits. */
  readonly onSubmit?: () => void;
  /** Hides the content. */
  readonly isStale?: boolean;
  /** Its content can't be shown again, so neither a click beside it nor a second Enter closes it. */
  readonly isShownOnce?: boolean;
  /** Puts the focus into its first text field once that is shown, or else on its submit button. */
  readonly focusesField?: boolean;
}

/** A modal dialog with a title, a close button and an optional footer. */
export function Dialog({
  title,
  onClose,
  children,
  footer,
  wide,
  onSubmit,
  isStale,
  isShownOnce,
  focusesField,
}: DialogProps): JSX.Element {
  const [isEdited, setEdited] = useState(false);
  const Body = onSubmit ? 'form' : 'div';
  const container = useRef<HTMLDialogElement>(null);
  const heading = useId();
  useLayoutEffect(() => {
    const dialog = container.current;
    if (!dialog?.open) dialog?.showModal();
    return () => dialog?.close();
  }, []);
  useEffect(() => {
    const field = '.dialog-content :is(input:not([type=checkbox]), textarea), footer [type=submit]';
    const first = isShownOnce ? '.dialog-content button' : focusesField && field;
    if (first && !isStale && !isEdited) container.current?.querySelector<HTMLElement>(first)?.focus();
  }, [isStale]);
  return (
    <dialog
      ref={container}
      class={wide ? 'dialog wide' : 'dialog'}
      aria-labelledby={heading}
      onCancel={(event) => {
        event.preventDefault();
        onClose();
      }}
      // A stray click beside the dialog must not discard what was typed.
      closedby={isEdited || isShownOnce ? 'closerequest' : 'any'}
      onInput={() => setEdited(true)}
      // The key that has opened the dialog must not confirm it.
      onKeyDown={(event) => event.key === 'Enter' && event.repeat && event.preventDefault()}
    >
      <Body
        class="dialog-body"
        onSubmit={(event: Event) => {
          if (event.target !== event.currentTarget) return;
          event.preventDefault();
          onSubmit?.();
        }}
      >
        <header>
          <h2 id={heading}>{title}</h2>
          <Button kind="quiet" icon="close" label={strings.close} onClick={onClose} />
        </header>
        <div class="dialog-content" aria-busy={isStale}>
          {children}
        </div>
        {footer !== undefined && <footer class="actions">{footer}</footer>}
      </Body>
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
  /** Disables the confirm button, and says why. Fields with an error do that themselves. */
  readonly disabledReason?: string | undefined;
  readonly wide?: boolean;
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

/** Whether a component that has just opened still shows cached data. */
function useIsStale(): boolean {
  const refetched = useContext(RefetchContext);
  const [isStale, setStale] = useState(false);
  useLayoutEffect(() => {
    const done = refetched();
    setStale(done !== undefined);
    void done?.then(() => setStale(false));
  }, []);
  return isStale;
}

/**
 * The dialog for every change: it asks for confirmation or input, runs the action and shows its error, if any. It never
 * shows cached data, and Enter in a field submits it. Render it only while it is open, and keep its input in the
 * component that renders it, so that each opening starts afresh.
 */
export function ConfirmDialog(props: ConfirmProps): JSX.Element {
  const [busy, setBusy] = useState(false);
  const [failure, setFailure] = useState('');
  const [typed, setTyped] = useState('');
  const [problems, setProblems] = useState<Readonly<Record<string, string | undefined>>>({});
  const report = useRef((id: string, problem: string | undefined) =>
    setProblems((all) => (all[id] === problem ? all : { ...all, [id]: problem })),
  ).current;
  const isStale = useIsStale();
  const opened = useRef(props.revision);
  opened.current = isStale ? undefined : (opened.current ?? props.revision);
  // While the action runs, the change is its own.
  const isOutdated = !busy && !isStale && opened.current !== props.revision;
  const disabledReason = [
    isOutdated ? strings.outdated : props.disabledReason,
    ...Object.values(problems),
    typed.trim() === props.typed?.text ? undefined : props.typed?.label,
  ].find((reason) => reason !== undefined);
  const alert = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    // A long dialog scrolls. The first alert is the error, or the conflict that explains it.
    alert.current?.parentElement?.querySelector('[role=alert]')?.scrollIntoView({ block: 'center' });
    if (props.disabledReason !== undefined) setFailure('');
  }, [failure]);
  const isClosed = useRef(false);
  useLayoutEffect(
    () => () => {
      isClosed.current = true;
    },
    [],
  );
  const run = async (): Promise<void> => {
    setBusy(true);
    setFailure('');
    try {
      await props.run();
      if (!isClosed.current) props.onClose();
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      // Closing the dialog does not take a request back, so its failure must still be seen.
      if (isClosed.current) showToast('bad', message);
      else setFailure(message);
    } finally {
      setBusy(false);
    }
  };
  return (
    <Dialog
      title={props.title}
      onClose={props.onClose}
      focusesField={props.danger !== true}
      onSubmit={() => void run()}
      wide={props.wide === true}
      isStale={isStale}
      footer={
        <>
          <Button onClick={props.onClose}>{strings.cancel}</Button>
          <Button
            kind={props.danger ? 'danger' : 'main'}
            type="submit"
            busy={busy || isStale || props.loading === true}
            disabledReason={disabledReason}
          >
            {props.action}
          </Button>
        </>
      }
    >
      {isOutdated && <Notice tone="warn" title={strings.outdated} />}
      <FieldProblems.Provider value={report}>{props.children}</FieldProblems.Provider>
      {props.typed && <Field label={props.typed.label} value={typed} onChange={setTyped} />}
      {failure !== '' && (
        <div ref={alert}>
          <Notice tone="bad" title={failure} />
        </div>
      )}
    </Dialog>
  );
}
