// SPDX-License-Identifier: MPL-2.0
// The list of a kind of object, with dialogs to create, edit and delete one.

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { findExisting, GuardedButton, useClusterActions, useDraft } from '../../app/index.ts';
import {
  type Column,
  ConfirmDialog,
  Conflict,
  capitalize,
  EmptyState,
  Field,
  Select,
  Table,
} from '../../design/index.ts';
import type { LiveResult } from '../../live/index.ts';
import { ConfirmDeletion, Loaded, useWriteGuard } from '../../objects/index.ts';
import { conflictStrings } from '../../strings/design.ts';
import { recordStrings as strings } from '../../strings/records.ts';
import { labeledLines } from './editing.tsx';
import type { RecordField, RecordKind } from './record-kind.ts';

type Stored = { readonly ModifyIndex: number };

const modifyIndexOf = (row: unknown): number | undefined => (row as Partial<Stored>).ModifyIndex;

interface ListProps<T extends Stored, Row> {
  readonly title: string;
  readonly kind: RecordKind<T>;
  readonly result: LiveResult<readonly Row[] | null>;
  readonly idOf: (row: Row) => string;
  readonly columns: readonly Column<Row>[];
  /** Whether a row is built in, so that it can't be changed. */
  readonly isBuiltIn?: (row: Row) => boolean;
}

/** A table of configuration objects, such as namespaces, with dialogs to create, edit and delete them. */
export function RecordList<T extends Stored, Row>({
  title,
  kind,
  result,
  idOf,
  columns,
  isBuiltIn,
}: ListProps<T, Row>): JSX.Element {
  const [edited, setEdited] = useState<T>();
  const [doomed, setDoomed] = useState<string>();
  const { act, change } = useClusterActions();
  const { noun, none, noneHint, deleteHint } = kind.strings;
  const Deletion = kind.impact ? ConfirmDeletion : ConfirmDialog;
  const buttons = (id: string): JSX.Element => (
    <span class="row-buttons">
      <GuardedButton
        permission={kind.permission(id, 'write')}
        small
        kind="quiet"
        icon="edit"
        label={strings.edit(noun, id)}
        onClick={() => void act(async () => setEdited(await kind.read(id)), '')}
      />
      <GuardedButton
        permission={kind.permission(id, 'delete')}
        small
        kind="quiet"
        icon="close"
        label={strings.delete(noun, id)}
        onClick={() => setDoomed(id)}
      />
    </span>
  );
  return (
    <>
      <div class="row">
        <GuardedButton
          permission={kind.permission('*', 'write')}
          kind="main"
          icon="plus"
          onClick={() => setEdited(kind.blank)}
        >
          {strings.create(noun)}
        </GuardedButton>
      </div>
      <Loaded result={result}>
        {(rows) => (
          <Table
            label={title}
            rows={rows ?? []}
            keyOf={idOf}
            columns={[
              ...columns,
              {
                key: 'actions',
                title: '',
                end: true,
                cell: (row) => !isBuiltIn?.(row) && buttons(idOf(row)),
              },
            ]}
            empty={<EmptyState title={none}>{noneHint}</EmptyState>}
          />
        )}
      </Loaded>
      {edited && <EditRecord kind={kind} record={edited} onClose={() => setEdited(undefined)} />}
      {doomed !== undefined && (
        <Deletion
          danger
          kind={kind.impact ?? ''}
          name={doomed}
          title={`${strings.delete(noun, doomed)}?`}
          action={strings.deleteAction}
          revision={JSON.stringify(result.value?.filter((row) => idOf(row) === doomed).map(modifyIndexOf))}
          run={() => change(() => kind.remove(doomed), strings.deleted(noun, doomed))}
          onClose={() => setDoomed(undefined)}
        >
          <p>{deleteHint}</p>
        </Deletion>
      )}
    </>
  );
}

interface Form<T> {
  /** The object as it was when the edit began. */
  readonly base: T;
  /** The text of each field. */
  readonly texts: readonly string[];
}

function EditRecord<T extends Stored>({
  kind,
  record,
  onClose,
}: {
  readonly kind: RecordKind<T>;
  readonly record: T;
  readonly onClose: () => void;
}): JSX.Element {
  const { noun } = kind.strings;
  const isNew = record.ModifyIndex === 0;
  // The newest version that was read. Undefined if the object was deleted.
  const [stored, setStored] = useState<T | undefined>(record);
  const draft = useDraft<Form<T>>(`${noun} ${kind.idOf(record)}`);
  const form = draft.value ?? formOf(kind, stored ?? record);
  const { change } = useClusterActions();
  const guard = useWriteGuard();
  const isInConflict = stored?.ModifyIndex !== form.base.ModifyIndex;
  const close = (): void => {
    draft.discard();
    onClose();
  };
  const save = async (): Promise<void> => {
    const next = applyForm(kind, form);
    const id = kind.idOf(next);
    if (kind.impact) await guard.confirm(kind.impact, id, next);
    await change(
      async () => {
        // The API replaces whatever has the name, so check that it is what the edit began with.
        const found = id === '' ? undefined : await findExisting(kind.read(id));
        if (isNew && found) throw new Error(strings.exists(noun, id));
        if (!isNew && found?.ModifyIndex !== form.base.ModifyIndex) {
          setStored(found);
          throw new Error(conflictStrings.notSaved);
        }
        await kind.save(next);
      },
      strings.saved(noun, id),
    );
  };
  return (
    <ConfirmDialog
      title={isNew ? strings.create(noun) : strings.edit(noun, kind.idOf(record))}
      action={strings.save}
      disabledReason={isInConflict ? conflictStrings.unresolved : undefined}
      run={save}
      onClose={close}
    >
      {isInConflict && (
        <Conflict
          theirs={stored && describe(kind, formOf(kind, stored))}
          mine={describe(kind, stored ? rebase(kind, form, stored) : form)}
          onKeep={stored && (() => draft.set(rebase(kind, form, stored)))}
          onDiscard={stored ? draft.discard : close}
        />
      )}
      {kind.fields.map(
        (field, at) =>
          (isNew || !field.isFixed) && (
            <RecordInput
              key={field.label}
              field={field}
              base={form.base}
              value={form.texts[at] ?? ''}
              onChange={(text) => draft.set({ ...form, texts: form.texts.with(at, text) })}
            />
          ),
      )}
      {guard.dialog}
    </ConfirmDialog>
  );
}

/** One field of an object's form. It validates changed text by calling `set`, which throws if the text is invalid. */
function RecordInput<T>({
  field: { label, hint, lines, options, isFixed, get, set },
  base,
  ...input
}: {
  readonly field: RecordField<T>;
  readonly base: T;
  readonly value: string;
  readonly onChange: (text: string) => void;
}): JSX.Element {
  if (options) {
    const all = Object.entries({ [input.value]: input.value, ...options });
    return <Select label={label} {...input} options={all.map(([value, text]) => ({ value, text }))} />;
  }
  let error: string | undefined;
  try {
    if (input.value !== get(base)) set(base, input.value);
  } catch (cause) {
    error = capitalize((cause as Error).message);
  }
  return (
    <Field
      label={label}
      {...input}
      hint={hint}
      error={error}
      required={isFixed === true}
      {...(lines ? { lines } : {})}
    />
  );
}

const formOf = <T extends Stored>({ fields }: RecordKind<T>, base: T): Form<T> => ({
  base,
  texts: fields.map(({ get }) => get(base)),
});

/** Moves the changed fields of a form onto a newer version of its object. */
const rebase = <T extends Stored>(
  { fields }: RecordKind<T>,
  { base, texts }: Form<T>,
  newer: T,
): Form<T> => ({
  base: newer,
  texts: fields.map(({ get }, at) => (texts[at] === get(base) ? get(newer) : (texts[at] ?? ''))),
});

const describe = <T extends Stored>({ fields }: RecordKind<T>, { texts }: Form<T>): string =>
  labeledLines(fields.map(({ label }, at) => [label, texts[at]]));

/** Applies the fields that were changed, so that everything else in the object stays as it is. */
function applyForm<T extends Stored>({ fields }: RecordKind<T>, { base, texts }: Form<T>): T {
  return fields.reduce((record, { get, set }, at) => {
    const text = texts[at] ?? '';
    return text === get(base) ? record : set(record, text);
  }, base);
}
