// SPDX-License-Identifier: MPL-2.0
// The variable form.

import { ApiError, make, routes, Variable, type VariableResponse } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, useClusterActions } from '../../app/index.ts';
import { Button, Field, Notice } from '../../design/index.ts';
import { variableStrings as strings } from '../../strings/security.ts';

interface EditProps {
  /** Undefined creates a new variable. */
  readonly variable: VariableResponse | undefined;
  readonly onSaved: (variable: VariableResponse) => void;
}

type Pair = readonly [key: string, value: string];

/** Form to create or edit a variable. It saves with check-and-set, so concurrent changes aren't overwritten. */
export function EditVariable({ variable, onSaved }: EditProps): JSX.Element {
  const [path, setPath] = useState(variable?.Path ?? '');
  const [namespace, setNamespace] = useState(variable?.Namespace ?? 'default');
  const [pairs, setPairs] = useState<readonly Pair[]>(() => [
    ...Object.entries(variable?.Items ?? {}),
    ['', ''],
  ]);
  const [failure, setFailure] = useState('');
  const { change } = useClusterActions();
  const set = (at: number, pair: Pair): void => setPairs(pairs.map((old, i) => (i === at ? pair : old)));
  const save = async (): Promise<void> => {
    setFailure('');
    const Items = Object.fromEntries(pairs.filter(([key]) => key.trim() !== ''));
    const input = {
      params: { path: path.trim() },
      query: { cas: variable?.ModifyIndex ?? 0 },
      body: make(Variable, { Path: path.trim(), Namespace: namespace, Items }),
      options: { namespace },
    };
    try {
      onSaved(await change(() => client().value(routes.variables.put, input), strings.saved(path)));
    } catch (error) {
      const cause = error instanceof Error ? error.cause : undefined;
      const isOld = cause instanceof ApiError && cause.status === 409;
      setFailure(isOld ? strings.conflict : error instanceof Error ? error.message : String(error));
    }
  };
  return (
    <form
      class="form wide"
      onSubmit={(event) => {
        event.preventDefault();
        if (path.trim() !== '') void save();
      }}
    >
      {variable === undefined && (
        <div class="row">
          <Field label={strings.path} value={path} onChange={setPath} placeholder="nomad/jobs/web" required />
          <Field label={strings.namespace} value={namespace} onChange={setNamespace} />
        </div>
      )}
      {pairs.map(([key, value], at) => (
        // Rows have no stable ID, so the index is the key.
        <div class="pair" key={at}>
          <Field label={strings.key} bare={at > 0} value={key} onChange={(next) => set(at, [next, value])} />
          <Field
            label={strings.value}
            bare={at > 0}
            value={value}
            onChange={(next) => set(at, [key, next])}
            {...(value.includes('\n') ? { lines: 4 } : {})}
          />
          <Button
            kind="quiet"
            icon="close"
            label={strings.remove}
            onClick={() => setPairs(pairs.filter((_, i) => i !== at))}
          />
        </div>
      ))}
      {failure !== '' && <Notice tone="bad" title={failure} />}
      <div class="actions">
        <Button icon="plus" onClick={() => setPairs([...pairs, ['', '']])}>
          {strings.add}
        </Button>
        <Button type="submit" kind="main" disabledReason={path.trim() === '' ? strings.needsPath : undefined}>
          {strings.save}
        </Button>
      </div>
    </form>
  );
}
