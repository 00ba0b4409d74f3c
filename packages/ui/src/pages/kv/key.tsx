// SPDX-License-Identifier: MPL-2.0
// The page of one key.

import { ApiError, KvPair, make, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  client,
  DiscardDraft,
  GuardedButton,
  navigate,
  type PageProps,
  to,
  useClusterActions,
  useTitle,
} from '../../app/index.ts';
import {
  ConfirmDialog,
  EmptyState,
  Field,
  fromBase64,
  Notice,
  PageHeader,
  toBase64,
  ValueField,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { conflictStrings, designStrings } from '../../strings/design.ts';
import { kvStrings as strings } from '../../strings/storage.ts';
import { type Edit, Editing } from '../../widgets/records/index.ts';
import { kvCrumbs } from './crumbs.ts';

const permission = 'write on agent';

/** A browser resolves `.` and `..` in a URL, so a request for such a key would reach another one. */
const isAddressable = (key: string): boolean => key !== '' && !/^\/|\/$|(^|\/)\.\.?(\/|$)/.test(key);

/** The page that edits the key `?key=` of the catalog's key/value store, or creates one under `?prefix=`. */
export function Page({ query }: PageProps): JSX.Element {
  const key = query.get('key') ?? '';
  useTitle(key || strings.create, strings.title);
  const result = useLive(routes.catalog.getKey, isAddressable(key) ? { params: { key } } : undefined, {
    everyMs: 2_000,
  });
  const blank = key === '' ? make(KvPair, { Key: query.get('prefix') ?? '' }) : undefined;
  if (!blank && !isAddressable(key)) return <EmptyState title={strings.invalidKey} />;
  return (
    <Editing
      key={key}
      name={blank ? `new key ${blank.Key}` : `key ${key}`}
      result={result}
      blank={blank}
      describe={({ Value }) => fromBase64(Value ?? '')}
    >
      {(edit) => <KeyForm {...edit} />}
    </Editing>
  );
}

/** Returns a rejection handler that replaces a failed check-and-set with `message`. */
const explainConflict =
  (message: string) =>
  (cause: unknown): never => {
    throw cause instanceof ApiError && cause.status === 409 ? new Error(message) : cause;
  };

function KeyForm({ stored, value: pair, draft, conflict, disabledReason }: Edit<KvPair>): JSX.Element {
  const { Key: key } = pair;
  const isNew = stored?.ModifyIndex === 0;
  const text = fromBase64(pair.Value ?? '');
  // A text area would silently change anything else.
  const isText = toBase64(text) === (pair.Value ?? '') && !text.includes('\0');
  const { act } = useClusterActions();
  const save = (): Promise<void> =>
    act(async () => {
      await client()
        .value(routes.catalog.putKey, { params: { key }, body: pair })
        .catch(explainConflict(isNew ? strings.exists(key) : conflictStrings.notSaved));
      draft.discard();
      if (isNew) navigate(to('kv/edit', { key }), { replace: true });
    }, strings.saved(key));
  const problem = isText ? (isAddressable(key) ? disabledReason : strings.invalidKey) : strings.binary;
  return (
    <>
      <PageHeader
        title={isNew ? strings.create : key}
        crumbs={kvCrumbs(isNew ? `${stored.Key}-` : key)}
        actions={
          <>
            <DiscardDraft draft={draft} />
            {!isNew && stored && <DeleteKey pair={stored} />}
          </>
        }
      >
        {strings.hint}
      </PageHeader>
      {conflict}
      {stored?.Session && <Notice tone="warn" title={strings.locked(stored.Session)} />}
      <form
        class="form wide"
        onSubmit={(event) => {
          event.preventDefault();
          void save();
        }}
      >
        {isNew && (
          <Field
            label={strings.key}
            hint={strings.keyHint}
            value={key}
            onChange={(Key) => draft.set({ ...pair, Key })}
            required
          />
        )}
        {isText ? (
          <ValueField
            label={strings.value}
            value={text}
            onChange={(next) => draft.set({ ...pair, Value: toBase64(next) })}
          />
        ) : (
          <Notice tone="off" title={strings.binary}>
            <code class="long">{pair.Value}</code>
          </Notice>
        )}
        <div class="actions">
          <GuardedButton permission={permission} kind="main" type="submit" disabledReason={problem}>
            {strings.save}
          </GuardedButton>
        </div>
      </form>
    </>
  );
}

function DeleteKey({ pair: { Key: key, ModifyIndex } }: { readonly pair: KvPair }): JSX.Element {
  const [open, setOpen] = useState(false);
  const { change } = useClusterActions();
  const remove = async (): Promise<void> => {
    await client()
      .value(routes.catalog.deleteKey, { params: { key }, query: { cas: ModifyIndex } })
      .catch(explainConflict(designStrings.outdated));
    navigate(to('kv', { prefix: key.slice(0, key.lastIndexOf('/') + 1) }));
  };
  return (
    <>
      <GuardedButton permission={permission} kind="danger" onClick={() => setOpen(true)}>
        {strings.delete}
      </GuardedButton>
      {open && (
        <ConfirmDialog
          danger
          title={strings.deleteTitle(key)}
          action={strings.delete}
          revision={ModifyIndex}
          run={() => change(remove, strings.deleted(key))}
          onClose={() => setOpen(false)}
        >
          <p>{strings.deleteHint}</p>
        </ConfirmDialog>
      )}
    </>
  );
}
