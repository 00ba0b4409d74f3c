// SPDX-License-Identifier: MPL-2.0
// The job editor: edit a job file, review the plan, then run it.

import { ApiError } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import {
  go,
  type PageProps,
  ProblemNotice,
  pageOf,
  problemText,
  to,
  useActor,
  useTitle,
} from '../../../app/index.ts';
import { Button, Loading, Notice, PageHead } from '../../../design/index.ts';
import { jobTexts, runTexts as texts } from '../../../strings/jobs.ts';
import { Editor } from '../../../widgets/editor/index.ts';
import { type Complaints, complaintsOf, jsonComplaint, looksSecret } from './messages.ts';
import { PlanView } from './plan-view.tsx';
import { type Draft, draftOf, type Planned, plan, submit } from './submit.ts';

/** The page to run a new job, or to edit the job in the URL at its newest version or at `?version=`. */
export function Page({ params, query }: PageProps): JSX.Element {
  const { job: id, namespace = 'default' } = params;
  useTitle(id === undefined ? texts.title : texts.editTitle(id));
  if (id === undefined)
    return <Workshop title={texts.title} draft={{ source: '', variables: '', flags: null }} />;
  return <Edit id={id} namespace={namespace} version={query.get('version')} />;
}

/** Loads the job file once, so that changes by others don't overwrite the user's edits. */
function Edit(props: {
  readonly id: string;
  readonly namespace: string;
  readonly version: string | null;
}): JSX.Element {
  const { id, namespace, version } = props;
  const [draft, setDraft] = useState<Draft>();
  const [failure, setFailure] = useState<unknown>();
  useEffect(() => {
    draftOf({ ID: id, Namespace: namespace }, version).then(setDraft, setFailure);
  }, [id, namespace, version]);
  if (failure !== undefined) return <ProblemNotice error={failure} whole />;
  if (!draft) return <Loading lines={10} />;
  return <Workshop title={texts.editTitle(id)} draft={draft} job={{ ID: id, Namespace: namespace }} />;
}

const nothing: Complaints = { source: [], variables: [], other: '' };

interface WorkshopProps {
  readonly title: string;
  readonly draft: Draft;
  readonly job?: { readonly ID: string; readonly Namespace: string };
}

function Workshop({ title, draft: given, job }: WorkshopProps): JSX.Element {
  const [draft, setDraft] = useState(given);
  const [planned, setPlanned] = useState<Planned>();
  const [complaints, setComplaints] = useState(nothing);
  const [busy, setBusy] = useState<'plan' | 'run'>();
  const { change } = useActor();
  useUnsaved(draft.source !== given.source);
  const attempt = async (what: 'plan' | 'run', run: () => Promise<void>): Promise<void> => {
    setBusy(what);
    setComplaints(nothing);
    try {
      await run();
    } catch (error) {
      setComplaints(complaintsAbout(draft, error));
      if (what === 'run') setPlanned(undefined);
    } finally {
      setBusy(undefined);
    }
  };
  const look = (): Promise<void> => attempt('plan', async () => setPlanned(await plan(draft)));
  const run = (of: Planned): Promise<void> =>
    attempt('run', async () => {
      const ID = of.job?.ID ?? '';
      await change(() => submit(of), texts.started(ID));
      go(pageOf.job({ ID, Namespace: of.job?.Namespace || 'default' }));
    });
  const isPlanned = planned?.draft === draft;
  return (
    <>
      <PageHead
        title={title}
        crumbs={[
          { text: jobTexts.title, href: to('jobs') },
          ...(job ? [{ text: job.ID, href: pageOf.job(job) }] : []),
        ]}
        actions={
          <>
            <FileButton onText={(source) => setDraft({ ...draft, source })} />
            <Button kind={isPlanned ? 'plain' : 'main'} busy={busy === 'plan'} onClick={() => void look()}>
              {texts.plan}
            </Button>
            {isPlanned && (
              <Button kind="main" icon="play" busy={busy === 'run'} onClick={() => void run(planned)}>
                {texts.run}
              </Button>
            )}
          </>
        }
      />
      {complaints.other !== '' && <Notice tone="bad" title={complaints.other} />}
      {planned && !isPlanned && <Notice tone="off" title={texts.edited} />}
      {planned && isPlanned && <PlanView result={planned.result} />}
      {looksSecret(draft.source) && <Notice tone="warn" title={texts.secrets} />}
      <Editor
        label={texts.source}
        value={draft.source}
        onChange={(source) => setDraft({ ...draft, source })}
        onSubmit={() => void look()}
        marks={complaints.source}
        lines={20}
      />
      {draft.source === '' && (
        <p>
          <Button kind="quiet" small onClick={() => setDraft({ ...draft, source: texts.example })}>
            {texts.withExample}
          </Button>
        </p>
      )}
      <Variables draft={draft} onChange={setDraft} complaints={complaints} />
    </>
  );
}

function Variables(props: {
  readonly draft: Draft;
  readonly onChange: (draft: Draft) => void;
  readonly complaints: Complaints;
}): JSX.Element | null {
  const { draft, onChange, complaints } = props;
  const hasSome =
    draft.variables !== '' || complaints.variables.length > 0 || /^\s*variable\s+"/m.test(draft.source);
  if (!hasSome) return null;
  return (
    <section class="section">
      <h2>{texts.variables}</h2>
      <p class="muted">{texts.variablesHint}</p>
      <Editor
        label={texts.variables}
        value={draft.variables}
        onChange={(variables) => onChange({ ...draft, variables })}
        marks={complaints.variables}
        lines={3}
      />
    </section>
  );
}

function complaintsAbout(draft: Draft, error: unknown): Complaints {
  if (error instanceof SyntaxError) return jsonComplaint(draft.source, error.message);
  const cause = error instanceof Error && error.cause instanceof ApiError ? error.cause : error;
  if (!(cause instanceof ApiError)) return { ...nothing, other: problemText(error) };
  if (/enforcing job modify index/i.test(cause.text)) return { ...nothing, other: texts.changedMeanwhile };
  return cause.status === 403 ? { ...nothing, other: problemText(cause) } : complaintsOf(cause.text);
}

function FileButton({ onText }: { readonly onText: (text: string) => void }): JSX.Element {
  return (
    <label class="button quiet file-button">
      {texts.file}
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
