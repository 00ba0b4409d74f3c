// SPDX-License-Identifier: MPL-2.0
// The list of a kind of object, with dialogs to create, edit and delete one.

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { DiscardDraft, findExisting, GuardedButton, useClusterActions, useDraft } from '../../app/index.ts';
import { type Column, ConfirmDialog, EmptyState, Field, Select, Table } from '../../design/index.ts';
import type { LiveResult } from '../../live/index.ts';
import { ConfirmDeletion, Loaded, useWriteGuard } from '../../objects/index.ts';
import { recordStrings as strings } from '../../strings/records.ts';
import type { RecordKind } from './record-kind.ts';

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
  const draft = useDraft<Form<T>>(`${noun} ${kind.idOf(record)}`);
  const form = draft.value ?? { base: record, texts: kind.fields.map(({ get }) => get(record)) };
  const { change } = useClusterActions();
  const guard = useWriteGuard();
  const save = async (): Promise<void> => {
    const next = applyForm(kind, form);
    const id = kind.idOf(next);
    if (id === '' && !kind.hasAssignedId) throw new Error(strings.needsName);
    if (kind.impact) await guard.confirm(kind.impact, id, next);
    await change(
      async () => {
        // The API replaces whatever has the name, so check that it is what the edit began with.
        const stored = id === '' ? undefined : await findExisting(kind.read(id));
        if ((stored?.ModifyIndex ?? 0) !== form.base.ModifyIndex)
          throw new Error(isNew ? strings.exists(noun, id) : strings.conflict(noun, id));
        await kind.save(next);
      },
      strings.saved(noun, id),
    );
    draft.discard();
  };
  return (
    <ConfirmDialog
      title={isNew ? strings.create(noun) : strings.edit(noun, kind.idOf(record))}
      action={strings.save}
      run={save}
      onClose={onClose}
    >
      {kind.fields.map(({ label, hint, lines, options, isFixed }, at) => {
        if (isFixed && !isNew) return null;
        const value = form.texts[at] ?? '';
        const shared = {
          label,
          value,
          onChange: (text: string) => draft.set({ ...form, texts: form.texts.with(at, text) }),
        };
        if (!options) return <Field key={label} {...shared} hint={hint} {...(lines ? { lines } : {})} />;
        return (
          <Select
            key={label}
            {...shared}
            options={Object.entries({ [value]: value, ...options }).map(([key, text]) => ({
              value: key,
              text,
            }))}
          />
        );
      })}
      {guard.dialog}
      <DiscardDraft draft={draft} />
    </ConfirmDialog>
  );
}

/** Applies the fields that were changed, so that everything else in the object stays as it is. */
function applyForm<T extends Stored>({ fields }: RecordKind<T>, { base, texts }: Form<T>): T {
  return fields.reduce((record, { label, get, set }, at) => {
    const text = texts[at] ?? '';
    try {
      return text === get(base) ? record : set(record, text);
    } catch (error) {
      throw new Error(strings.invalid(label, (error as Error).message), { cause: error });
    }
  }, base);
}
