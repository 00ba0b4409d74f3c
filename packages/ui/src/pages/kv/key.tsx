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
  useDraft,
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
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { Loaded } from '../../objects/index.ts';
import { kvStrings as strings } from '../../strings/storage.ts';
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
  if (key === '') return <KeyForm pair={make(KvPair, { Key: query.get('prefix') ?? '' })} />;
  if (!isAddressable(key)) return <EmptyState title={strings.invalidKey} />;
  return <Loaded result={result}>{(pair) => <KeyForm key={key} pair={pair} />}</Loaded>;
}

/** Returns a rejection handler that replaces a failed check-and-set with `message`. */
const explainConflict =
  (message: string) =>
  (cause: unknown): never => {
    throw cause instanceof ApiError && cause.status === 409 ? new Error(message) : cause;
  };

interface Form {
  readonly key: string;
  readonly text: string;
  /** The modify index that the edit started from, or 0 for a new key. */
  readonly index: number;
}

function KeyForm({ pair }: { readonly pair: KvPair }): JSX.Element {
  const isNew = pair.ModifyIndex === 0;
  const stored = fromBase64(pair.Value ?? '');
  // A text area would silently change anything else.
  const isText = toBase64(stored) === (pair.Value ?? '') && !/[\r\0]/.test(stored);
  const draft = useDraft<Form>(`${isNew ? 'new key' : 'key'} ${pair.Key}`);
  const form = draft.value ?? { key: pair.Key, text: stored, index: pair.ModifyIndex };
  const { act } = useClusterActions();
  const save = (): Promise<void> =>
    act(async () => {
      const body = { ...pair, Key: form.key, Value: toBase64(form.text), ModifyIndex: form.index };
      await client()
        .value(routes.catalog.putKey, { params: { key: form.key }, body })
        .catch(explainConflict(isNew ? strings.exists(form.key) : strings.conflict));
      draft.discard();
      if (isNew) navigate(to('kv/edit', { key: form.key }), { replace: true });
    }, strings.saved(form.key));
  const problem = isText ? (isAddressable(form.key) ? undefined : strings.invalidKey) : strings.binary;
  return (
    <>
      <PageHeader
        title={isNew ? strings.create : pair.Key}
        crumbs={kvCrumbs(isNew ? `${pair.Key}-` : pair.Key)}
        actions={
          <>
            <DiscardDraft draft={draft} />
            {!isNew && <DeleteKey pair={pair} />}
            <GuardedButton
              permission={permission}
              kind="main"
              disabledReason={problem}
              onClick={() => void save()}
            >
              {strings.save}
            </GuardedButton>
          </>
        }
      >
        {strings.hint}
      </PageHeader>
      {pair.Session && <Notice tone="warn" title={strings.locked(pair.Session)} />}
      <div class="form wide">
        {isNew && (
          <Field
            label={strings.key}
            hint={strings.keyHint}
            value={form.key}
            onChange={(key) => draft.set({ ...form, key })}
            required
          />
        )}
        {isText ? (
          <Field
            label={strings.value}
            lines={14}
            value={form.text}
            onChange={(text) => draft.set({ ...form, text })}
          />
        ) : (
          <Notice tone="off" title={strings.binary}>
            <code class="long">{pair.Value}</code>
          </Notice>
        )}
      </div>
    </>
  );
}

function DeleteKey({ pair: { Key: key, ModifyIndex } }: { readonly pair: KvPair }): JSX.Element {
  const [open, setOpen] = useState(false);
  const { change } = useClusterActions();
  const remove = async (): Promise<void> => {
    await client()
      .value(routes.catalog.deleteKey, { params: { key }, query: { cas: ModifyIndex } })
      .catch(explainConflict(strings.conflict));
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
