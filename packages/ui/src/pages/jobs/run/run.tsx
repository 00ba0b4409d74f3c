// SPDX-License-Identifier: MPL-2.0
// The job editor: edit a job file, review the plan, then run it.

import { ApiError } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import {
  linkTo,
  navigate,
  type PageProps,
  ProblemNotice,
  problemMessage,
  to,
  useClusterActions,
  useTitle,
} from '../../../app/index.ts';
import { Button, Loading, Notice, PageHeader } from '../../../design/index.ts';
import { jobStrings, jobEditorStrings as strings } from '../../../strings/jobs.ts';
import { Editor } from '../../../widgets/editor/index.ts';
import { containsSecret, type JobErrors, jsonSyntaxErrors, parseJobErrors } from './messages.ts';
import { PlanView } from './plan-view.tsx';
import { type JobDraft, loadDraft, type PlannedJob, plan, registerPlannedJob } from './submit.ts';

/** The page to run a new job, or to edit the job in the URL at its newest version or at `?version=`. */
export function Page({ params, query }: PageProps): JSX.Element {
  const { job: id, namespace = 'default' } = params;
  useTitle(id === undefined ? strings.title : strings.editTitle(id));
  if (id === undefined)
    return <JobEditor title={strings.title} draft={{ source: '', variables: '', flags: null }} />;
  return <Edit id={id} namespace={namespace} version={query.get('version')} />;
}

/** Loads the job file once, so that changes by others don't overwrite the user's edits. */
function Edit(props: {
  readonly id: string;
  readonly namespace: string;
  readonly version: string | null;
}): JSX.Element {
  const { id, namespace, version } = props;
  const [draft, setDraft] = useState<JobDraft>();
  const [failure, setFailure] = useState<unknown>();
  useEffect(() => {
    loadDraft({ ID: id, Namespace: namespace }, version).then(setDraft, setFailure);
  }, [id, namespace, version]);
  if (failure !== undefined) return <ProblemNotice error={failure} whole />;
  if (!draft) return <Loading lines={10} />;
  return <JobEditor title={strings.editTitle(id)} draft={draft} job={{ ID: id, Namespace: namespace }} />;
}

const nothing: JobErrors = { source: [], variables: [], other: '' };

interface JobEditorProps {
  readonly title: string;
  readonly draft: JobDraft;
  readonly job?: { readonly ID: string; readonly Namespace: string };
}

function JobEditor({ title, draft: given, job }: JobEditorProps): JSX.Element {
  const [draft, setDraft] = useState(given);
  const [planned, setPlanned] = useState<PlannedJob>();
  const [errors, setErrors] = useState(nothing);
  const [busy, setBusy] = useState<'plan' | 'run'>();
  const { change } = useClusterActions();
  useUnsaved(draft.source !== given.source);
  const attempt = async (what: 'plan' | 'run', run: () => Promise<void>): Promise<void> => {
    setBusy(what);
    setErrors(nothing);
    try {
      await run();
    } catch (error) {
      setErrors(errorsFor(draft, error));
      if (what === 'run') setPlanned(undefined);
    } finally {
      setBusy(undefined);
    }
  };
  const look = (): Promise<void> => attempt('plan', async () => setPlanned(await plan(draft)));
  const run = (of: PlannedJob): Promise<void> =>
    attempt('run', async () => {
      const ID = of.job?.ID ?? '';
      await change(() => registerPlannedJob(of), strings.submitted(ID));
      navigate(linkTo.job({ ID, Namespace: of.job?.Namespace || 'default' }));
    });
  const isPlanned = planned?.draft === draft;
  return (
    <>
      <PageHeader
        title={title}
        crumbs={[
          { text: jobStrings.title, href: to('jobs') },
          ...(job ? [{ text: job.ID, href: linkTo.job(job) }] : []),
        ]}
        actions={
          <>
            <FileButton onText={(source) => setDraft({ ...draft, source })} />
            <Button kind={isPlanned ? 'plain' : 'main'} busy={busy === 'plan'} onClick={() => void look()}>
              {strings.plan}
            </Button>
            {isPlanned && (
              <Button kind="main" icon="play" busy={busy === 'run'} onClick={() => void run(planned)}>
                {strings.run}
              </Button>
            )}
          </>
        }
      />
      {errors.other !== '' && <Notice tone="bad" title={errors.other} />}
      {planned && !isPlanned && <Notice tone="off" title={strings.edited} />}
      {planned && isPlanned && <PlanView result={planned.result} />}
      {containsSecret(draft.source) && <Notice tone="warn" title={strings.secrets} />}
      <Editor
        label={strings.source}
        value={draft.source}
        onChange={(source) => setDraft({ ...draft, source })}
        onSubmit={() => void look()}
        marks={errors.source}
        lines={20}
      />
      {draft.source === '' && (
        <p>
          <Button kind="quiet" small onClick={() => setDraft({ ...draft, source: strings.example })}>
            {strings.withExample}
          </Button>
        </p>
      )}
      <Variables draft={draft} onChange={setDraft} errors={errors} />
    </>
  );
}

function Variables(props: {
  readonly draft: JobDraft;
  readonly onChange: (draft: JobDraft) => void;
  readonly errors: JobErrors;
}): JSX.Element | null {
  const { draft, onChange, errors } = props;
  const hasSome =
    draft.variables !== '' || errors.variables.length > 0 || /^\s*variable\s+"/m.test(draft.source);
  if (!hasSome) return null;
  return (
    <section class="section">
      <h2>{strings.variables}</h2>
      <p class="muted">{strings.variablesHint}</p>
      <Editor
        label={strings.variables}
        value={draft.variables}
        onChange={(variables) => onChange({ ...draft, variables })}
        marks={errors.variables}
        lines={3}
      />
    </section>
  );
}

function errorsFor(draft: JobDraft, error: unknown): JobErrors {
  if (error instanceof SyntaxError) return jsonSyntaxErrors(draft.source, error.message);
  const cause = error instanceof Error && error.cause instanceof ApiError ? error.cause : error;
  if (!(cause instanceof ApiError)) return { ...nothing, other: problemMessage(error) };
  if (/enforcing job modify index/i.test(cause.text)) return { ...nothing, other: strings.conflict };
  return cause.status === 403 ? { ...nothing, other: problemMessage(cause) } : parseJobErrors(cause.text);
}

function FileButton({ onText }: { readonly onText: (text: string) => void }): JSX.Element {
  return (
    <label class="button quiet file-button">
      {strings.file}
      <input
        type="file"
        class="unseen"
        accept=".hcl,.nomad,.json,text/plain"
        onChange={(event) => {
          const [file] = event.currentTarget.files ?? [];
          void file?.text().then(onText);
        }}
      />
    </label>
  );
}

/** Makes the browser ask for confirmation before discarding unsaved edits. */
function useUnsaved(changed: boolean): void {
  useEffect(() => {
    if (!changed) return;
    const ask = (event: BeforeUnloadEvent): void => event.preventDefault();
    addEventListener('beforeunload', ask);
    return () => removeEventListener('beforeunload', ask);
  }, [changed]);
}
