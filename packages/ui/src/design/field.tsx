// SPDX-License-Identifier: MPL-2.0
// Labeled form controls.

import type { ComponentChildren, InputHTMLAttributes, JSX } from 'preact';
import { useId } from 'preact/hooks';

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

/** A labeled text input, or a textarea if `lines` is set. */
export function Field(props: FieldProps): JSX.Element {
  const id = useId();
  const hint = props.hint !== undefined || props.error !== undefined ? `${id}-hint` : undefined;
  const shared = {
    id,
    value: props.value,
    required: props.required,
    placeholder: props.placeholder,
    spellcheck: false,
    autocomplete: 'off',
    'aria-invalid': props.error !== undefined,
    'aria-describedby': hint,
    onInput: (event: { currentTarget: { value: string } }) => props.onChange(event.currentTarget.value),
  } as const;
  return (
    <div class="field">
      <label for={id} class={props.bare ? 'unseen' : undefined}>
        {props.label}
        {props.required && <span aria-hidden="true"> *</span>}
      </label>
      {props.lines === undefined ? (
        <input {...({ ...shared, type: props.type ?? 'text' } as InputHTMLAttributes)} />
      ) : (
        <textarea {...shared} rows={props.lines} />
      )}
      {hint && (
        <small id={hint} class={props.error === undefined ? 'muted' : 'wrong'}>
          {props.error ?? props.hint}
        </small>
      )}
    </div>
  );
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
