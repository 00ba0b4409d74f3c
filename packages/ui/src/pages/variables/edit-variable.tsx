// SPDX-License-Identifier: MPL-2.0
// The variable form.

import { ApiError, make, routes, Variable, type VariableResponse } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, DiscardDraft, type Draft, NamespaceSelect, useClusterActions } from '../../app/index.ts';
import { Button, Field, Notice, ValueField } from '../../design/index.ts';
import { conflictStrings, inNamespace } from '../../strings/design.ts';
import { variableStrings as strings } from '../../strings/security.ts';

type Pair = readonly [key: string, value: string];

/** The contents of the web UI's variable form. */
export interface VariableForm {
  readonly path: string;
  readonly namespace: string;
  /** The modify index that the edit started from, or 0 for a new variable. */
  readonly ModifyIndex: number;
  readonly pairs: readonly Pair[];
}

interface EditProps {
  readonly form: VariableForm;
  readonly draft: Draft<VariableForm>;
  /** Whether the path and namespace are chosen in the form. */
  readonly isNew?: boolean;
  readonly disabledReason?: string | undefined;
  readonly onSaved: (variable: VariableResponse) => void;
}

/** Returns why the form can't be saved without losing input, if so. */
function problemOf({ path, pairs }: VariableForm): string | undefined {
  if (path.trim() === '') return strings.needsPath;
  if (pairs.some(([key, value]) => key.trim() === '' && value !== '')) return strings.needsName;
  const keys = pairs.map(([key]) => key).filter((key) => key.trim() !== '');
  const repeated = keys.find((key, at) => keys.indexOf(key) !== at);
  return repeated === undefined ? undefined : strings.repeatedName(repeated);
}

/** Form to create or edit a variable. It saves with check-and-set, so concurrent changes aren't overwritten. */
export function EditVariable({ form, draft, isNew, disabledReason, onSaved }: EditProps): JSX.Element {
  const { namespace, pairs, ModifyIndex: index } = form;
  const path = form.path.trim();
  const [failure, setFailure] = useState('');
  const [busy, setBusy] = useState(false);
  const { change } = useClusterActions();
  const save = async (): Promise<void> => {
    setFailure('');
    setBusy(true);
    const Items = Object.fromEntries(pairs.filter(([key]) => key.trim() !== ''));
    const body = make(Variable, { Path: path, Namespace: namespace, Items });
    const input = { params: { path }, query: { cas: index }, body, options: { namespace } };
    const name = inNamespace(path, namespace);
    try {
      const saved = await change(() => client().value(routes.variables.put, input), strings.saved(name));
      draft.discard();
      onSaved(saved);
    } catch (error) {
      const { cause, message } = error as Error;
      const conflict = isNew ? strings.exists(name) : conflictStrings.notSaved;
      setFailure(cause instanceof ApiError && cause.status === 409 ? conflict : message);
    } finally {
      setBusy(false);
    }
  };
  return (
    <form
      class="form wide"
      onSubmit={(event) => {
        event.preventDefault();
        void save();
      }}
    >
      {isNew && (
        <div class="row">
          <Field
            label={strings.path}
            value={form.path}
            onChange={(text) => draft.set({ ...form, path: text })}
            placeholder="nomad/jobs/web"
            required
          />
          <NamespaceSelect value={namespace} onChange={(name) => draft.set({ ...form, namespace: name })} />
        </div>
      )}
      <Pairs pairs={pairs} onChange={(next) => draft.set({ ...form, pairs: next })} />
      {failure !== '' && <Notice tone="bad" title={failure} />}
      <div class="actions">
        <Button repeatable icon="plus" onClick={() => draft.set({ ...form, pairs: [...pairs, ['', '']] })}>
          {strings.add}
        </Button>
        <Button type="submit" kind="main" busy={busy} disabledReason={disabledReason ?? problemOf(form)}>
          {strings.save}
        </Button>
        <DiscardDraft draft={draft} />
      </div>
    </form>
  );
}

function Pairs({
  pairs,
  onChange,
}: {
  readonly pairs: readonly Pair[];
  readonly onChange: (pairs: readonly Pair[]) => void;
}): JSX.Element {
  return (
    <>
      {pairs.map(([key, value], at) => (
        // Rows have no stable ID, so the index is the key.
        <div class="pair" key={at}>
          <Field
            label={strings.key}
            bare={at > 0}
            value={key}
            onChange={(next) => onChange(pairs.with(at, [next, value]))}
          />
          <ValueField
            label={strings.value}
            bare={at > 0}
            value={value}
            onChange={(next) => onChange(pairs.with(at, [key, next]))}
          />
          <Button
            kind="quiet"
            icon="close"
            label={strings.remove}
            onClick={() => onChange(pairs.toSpliced(at, 1))}
          />
        </div>
      ))}
    </>
  );
}
