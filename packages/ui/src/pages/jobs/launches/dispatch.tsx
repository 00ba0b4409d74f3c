// SPDX-License-Identifier: MPL-2.0
// Dispatching a parameterized job.

import { type Job, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  client,
  DiscardDraft,
  linkTo,
  navigate,
  type PageProps,
  ProblemNotice,
  to,
  useClusterActions,
  useDraft,
  useTitle,
} from '../../../app/index.ts';
import { Button, EmptyState, Field, Loading, Notice, PageHeader, toBase64 } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { jobStrings, dispatchStrings as strings } from '../../../strings/jobs.ts';

/** The page that dispatches a parameterized job, with fields for its metadata and payload. */
export function Page({ params }: PageProps): JSX.Element {
  const { job: id = '', namespace = 'default' } = params;
  const { value: job, error, retry } = useLive(routes.jobs.get, { params: { id }, options: { namespace } });
  useTitle(strings.title(id));
  if (error !== undefined && !job) return <ProblemNotice error={error} retry={retry} whole />;
  if (!job) return <Loading lines={6} />;
  return (
    <>
      <PageHeader
        title={strings.title(job.Name || id)}
        marks={<span class="tag">{job.Namespace}</span>}
        crumbs={[
          { text: jobStrings.title, href: to('jobs') },
          { text: id, href: linkTo.job(job) },
        ]}
      >
        {strings.hint}
      </PageHeader>
      {job.ParameterizedJob ? <DispatchForm job={job} /> : <EmptyState title={strings.notParameterized} />}
    </>
  );
}

interface DispatchDraft {
  readonly meta: Readonly<Record<string, string>>;
  readonly payload: string;
}

function DispatchForm({ job }: { readonly job: Job }): JSX.Element {
  const { MetaRequired, MetaOptional, Payload } = job.ParameterizedJob ?? {};
  const required = MetaRequired ?? [];
  const optional = MetaOptional ?? [];
  const draft = useDraft<DispatchDraft>(`dispatch ${job.Namespace} ${job.ID}`);
  const { meta, payload } = draft.value ?? { meta: {}, payload: '' };
  const [failure, setFailure] = useState('');
  const [busy, setBusy] = useState(false);
  const { change } = useClusterActions();
  const dispatch = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (busy) return;
    setBusy(true);
    setFailure('');
    try {
      // The draft may hold values of fields that a newer job version no longer shows.
      const shown = [...required, ...optional];
      const given = Object.fromEntries(
        Object.entries(meta).filter(([name, value]) => value !== '' && shown.includes(name)),
      );
      const { DispatchedJobID: ID } = await change(
        () =>
          client().value(routes.jobs.dispatch, {
            params: { id: job.ID },
            options: { namespace: job.Namespace },
            body: {
              JobID: job.ID,
              Meta: given,
              Payload: payload === '' || Payload === 'forbidden' ? null : toBase64(payload),
              IdPrefixTemplate: '',
              Priority: 0,
            },
          }),
        strings.done(job.ID),
      );
      draft.discard();
      navigate(linkTo.job({ ID, Namespace: job.Namespace }));
    } catch (error) {
      setFailure(error instanceof Error ? error.message : String(error));
    } finally {
      setBusy(false);
    }
  };
  return (
    <form class="form" onSubmit={(event) => void dispatch(event)}>
      {required.length + optional.length === 0 && <p class="muted">{strings.noMeta}</p>}
      {[...required, ...optional].map((name) => (
        <Field
          key={name}
          label={name}
          value={meta[name] ?? ''}
          required={required.includes(name)}
          placeholder={job.Meta?.[name] ?? ''}
          onChange={(value) => draft.set({ payload, meta: { ...meta, [name]: value } })}
        />
      ))}
      {Payload !== 'forbidden' && (
        <Field
          label={strings.payload}
          lines={6}
          value={payload}
          onChange={(text) => draft.set({ meta, payload: text })}
          required={Payload === 'required'}
          hint={strings.payloadHint}
        />
      )}
      {failure !== '' && <Notice tone="bad" title={failure} />}
      <div class="actions">
        <Button type="submit" kind="main" icon="play" busy={busy}>
          {strings.submit}
        </Button>
        <DiscardDraft draft={draft} />
      </div>
    </form>
  );
}
