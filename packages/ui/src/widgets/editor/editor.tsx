// SPDX-License-Identifier: MPL-2.0
// A controlled CodeMirror component.

import {
  Annotation,
  Compartment,
  EditorState,
  type Extension,
  Prec,
  type StateEffect,
} from '@codemirror/state';
import { EditorView, keymap } from '@codemirror/view';
import type { JSX } from 'preact';
import { useId, useLayoutEffect, useRef } from 'preact/hooks';
import { withStyleSheets } from '../style-sheets.ts';
import { type Diagnostic, offsetOf, setDiagnostics } from './diagnostics.ts';
import { baseExtensions } from './setup.ts';

/** Props of the HCL editor. */
export interface EditorProps {
  readonly label: string;
  readonly value: string;
  /** Undefined makes the editor read-only. */
  readonly onChange?: ((value: string) => void) | undefined;
  readonly marks?: readonly Diagnostic[];
  /** Called on Ctrl-Enter. */
  readonly onSubmit?: (() => void) | undefined;
  /** Minimum number of visible lines. */
  readonly lines?: number;
}

/** Marks changes that come from the `value` prop rather than from typing. */
const fromPage = Annotation.define<boolean>();
const noMarks: readonly Diagnostic[] = [];

/** An HCL editor that highlights lines with errors and lists the messages below. */
export function Editor(props: EditorProps): JSX.Element {
  const { value, marks = noMarks, lines = 12 } = props;
  const container = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView | undefined>(undefined);
  const described = useId();
  const attributes = useRef(new Compartment());
  const latest = useRef(props);
  latest.current = props;
  useLayoutEffect(() => {
    const parent = container.current;
    if (!parent) return;
    const extensions = [attributes.current.of([]), ofPage(latest), baseExtensions];
    const state = EditorState.create({ doc: latest.current.value, extensions });
    const made = withStyleSheets(document, () => new EditorView({ state, parent }));
    view.current = made;
    return () => made.destroy();
  }, []);
  useLayoutEffect(() => {
    const isWrong = marks.length > 0;
    const of = attributesOf(props, isWrong ? described : undefined);
    const effects: StateEffect<unknown>[] = [attributes.current.reconfigure(of), setDiagnostics.of(marks)];
    const [first] = marks;
    // Don't scroll while the user is typing.
    if (view.current && first && !view.current.hasFocus)
      effects.push(EditorView.scrollIntoView(offsetOf(view.current.state, first), { y: 'center' }));
    view.current?.dispatch({ effects });
  }, [JSON.stringify(marks), props.label, props.onChange === undefined]);
  useLayoutEffect(() => {
    const now = view.current;
    if (!now || now.state.doc.toString() === value) return;
    const changes = { from: 0, to: now.state.doc.length, insert: value };
    now.dispatch({ changes, annotations: fromPage.of(true) });
  }, [value]);
  return (
    <div class="editor">
      <div class="editor-room" ref={container} style={{ '--lines': String(lines) }} />
      {marks.length > 0 && (
        <ul class="editor-marks" id={described}>
          {marks.map((mark) => (
            <li key={`${mark.line} ${mark.message}`}>
              <button type="button" onClick={() => view.current && goTo(view.current, mark)}>
                {mark.line}
                {mark.column === undefined ? '' : `:${mark.column}`}
              </button>
              <span>{mark.message}</span>
            </li>
          ))}
        </ul>
      )}
    </div>
  );
}

/** Forwards edits and Ctrl-Enter to the latest callbacks in the props. */
function ofPage(latest: { readonly current: EditorProps }): Extension {
  const submit = (): boolean => {
    latest.current.onSubmit?.();
    return latest.current.onSubmit !== undefined;
  };
  return [
    Prec.highest(keymap.of([{ key: 'Mod-Enter', run: submit }])),
    EditorView.updateListener.of(({ docChanged, transactions, state }) => {
      if (docChanged && !transactions.some((each) => each.annotation(fromPage)))
        latest.current.onChange?.(state.doc.toString());
    }),
  ];
}

function attributesOf({ label, onChange }: EditorProps, describedBy: string | undefined): Extension {
  return [
    EditorState.readOnly.of(onChange === undefined),
    EditorView.contentAttributes.of({
      'aria-label': label,
      'aria-readonly': String(onChange === undefined),
      'aria-invalid': String(describedBy !== undefined),
      ...(describedBy === undefined ? {} : { 'aria-describedby': describedBy }),
    }),
  ];
}

function goTo(view: EditorView, mark: Diagnostic): void {
  view.dispatch({ selection: { anchor: offsetOf(view.state, mark) }, scrollIntoView: true });
  view.focus();
}
