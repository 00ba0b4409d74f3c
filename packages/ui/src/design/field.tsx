// SPDX-License-Identifier: MPL-2.0
// Labeled form controls.

import { type ComponentChildren, createContext, type InputHTMLAttributes, type JSX } from 'preact';
import { useContext, useId, useLayoutEffect, useRef } from 'preact/hooks';
import { designStrings as strings } from '../strings/design.ts';
import { applyEdit, asShown, replaceShown } from './line-ends.ts';

/** How a field tells its dialog why it can't be submitted, or with undefined that it can. */
export const FieldProblems = createContext<(id: string, problem: string | undefined) => void>(() => {});

/** Number of lines up to which a value field grows with its content. */
const tallestValue = 8;

interface FieldProps {
  readonly label: string;
  readonly value: string;
  readonly onChange: (value: string) => void;
  readonly hint?: ComponentChildren;
  /** Validation error, shown instead of the hint. */
  readonly error?: string | undefined;
  readonly required?: boolean;
  readonly type?: 'text' | 'password' | 'number' | 'search' | 'date' | 'datetime-local';
  readonly placeholder?: string;
  readonly lines?: number;
  /** Shows the label only to screen readers. */
  readonly bare?: boolean;
}

/** A labeled text input, or a textarea if `lines` is set. An error or a missing required value disables its dialog. */
export function Field(props: FieldProps): JSX.Element {
  const id = useId();
  const hint = props.hint !== undefined || props.error !== undefined ? `${id}-hint` : undefined;
  const report = useContext(FieldProblems);
  const problem = props.required && props.value.trim() === '' ? strings.required(props.label) : props.error;
  useLayoutEffect(() => {
    report(id, problem);
    return () => report(id, undefined);
  }, [problem]);
  const shared = {
    id,
    required: props.required,
    placeholder: props.placeholder,
    spellcheck: false,
    autocomplete: 'off',
    'aria-invalid': props.error !== undefined,
    'aria-describedby': hint,
  } as const;
  return (
    <div class="field">
      <label for={id} class={props.bare ? 'unseen' : undefined}>
        {props.label}
        {props.required && <span aria-hidden="true"> *</span>}
      </label>
      {props.lines === undefined ? (
        <input
          {...({ ...shared, type: props.type ?? 'text' } as InputHTMLAttributes)}
          value={props.value}
          onInput={(event) => props.onChange(event.currentTarget.value)}
        />
      ) : (
        <TextArea {...shared} rows={props.lines} value={props.value} onChange={props.onChange} />
      )}
      {hint && (
        <small id={hint} class={props.error === undefined ? 'muted' : 'wrong'}>
          {props.error ?? props.hint}
        </small>
      )}
    </div>
  );
}

/** A textarea that keeps line endings. Enter submits the form while it has one row, and Ctrl+Enter always does. */
function TextArea({
  value,
  onChange,
  ...attributes
}: Pick<FieldProps, 'value' | 'onChange'> & { readonly rows: number }): JSX.Element {
  const pasted = useRef<string | undefined>(undefined);
  return (
    <textarea
      {...attributes}
      value={asShown(value)}
      onPaste={({ currentTarget: { selectionStart, selectionEnd }, clipboardData }) => {
        const text = clipboardData?.getData('text/plain') ?? '';
        pasted.current = replaceShown(value, [selectionStart, selectionEnd], text);
      }}
      onInput={({ currentTarget: { value: shown } }) => {
        const exact = pasted.current;
        pasted.current = undefined;
        onChange(exact !== undefined && asShown(exact) === shown ? exact : applyEdit(value, shown));
      }}
      onKeyDown={(event) => {
        if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return;
        if (attributes.rows > 1 && !event.ctrlKey && !event.metaKey) return;
        event.preventDefault();
        // Unlike requestSubmit(), a click respects a disabled button.
        event.currentTarget.form?.querySelector<HTMLElement>('[type=submit]')?.click();
      }}
    />
  );
}

/**
 * The field for a value that must be stored byte for byte, such as a secret. It grows with the value, and points out
 * line endings that can't be seen. Enter submits a value of one line, and Shift+Enter adds a line.
 */
export function ValueField(
  props: Omit<FieldProps, 'type' | 'hint'> & { readonly hint?: string },
): JSX.Element {
  const { value } = props;
  const notes = [
    props.hint,
    value.includes('\r\n') && strings.hasCrlf,
    /[\r\n]$/.test(value) && strings.endsInBreak,
  ];
  const lines = props.lines ?? asShown(value).split('\n', tallestValue).length;
  return <Field {...props} lines={lines} hint={notes.filter(Boolean).join(' ') || undefined} />;
}

/** The input that filters a list. It shows its label as the placeholder. */
export function SearchField(props: Pick<FieldProps, 'label' | 'value' | 'onChange'>): JSX.Element {
  return <Field {...props} bare type="search" placeholder={props.label} />;
}

/** One choice in a select or segmented control. */
export interface Option {
  readonly value: string;
  readonly text: string;
}

interface ChoiceProps {
  readonly label: string;
  readonly value: string;
  readonly options: readonly Option[];
  readonly onChange: (value: string) => void;
  readonly bare?: boolean;
}

/** A labeled drop-down list. */
export function Select({ label, value, options, onChange, bare }: ChoiceProps): JSX.Element {
  const id = useId();
  return (
    <div class="field">
      <label for={id} class={bare ? 'unseen' : undefined}>
        {label}
      </label>
      <select id={id} value={value} onChange={(event) => onChange(event.currentTarget.value)}>
        {options.map((option) => (
          <option key={option.value} value={option.value}>
            {option.text}
          </option>
        ))}
      </select>
    </div>
  );
}

/** Radio buttons styled as a segmented control, for two to four options. */
export function SegmentedControl({ label, value, options, onChange }: ChoiceProps): JSX.Element {
  const name = useId();
  return (
    <fieldset class="segments">
      <legend class="unseen">{label}</legend>
      {options.map((option) => (
        <label key={option.value}>
          <input
            type="radio"
            name={name}
            checked={option.value === value}
            onChange={() => onChange(option.value)}
          />
          <span>{option.text}</span>
        </label>
      ))}
    </fieldset>
  );
}

/** A labeled checkbox. */
export function Checkbox(props: {
  readonly label: ComponentChildren;
  readonly checked: boolean;
  readonly onChange: (checked: boolean) => void;
}): JSX.Element {
  return (
    <label class="check">
      <input
        type="checkbox"
        checked={props.checked}
        onChange={(event) => props.onChange(event.currentTarget.checked)}
      />
      <span>{props.label}</span>
    </label>
  );
}
