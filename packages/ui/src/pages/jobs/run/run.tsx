// SPDX-License-Identifier: MPL-2.0
// The job editor: edit a job file, review the plan, then run it.

import { ApiError, hasApiReason, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import {
  DiscardDraft,
  linkTo,
  NamespaceSelect,
  navigate,
  type PageProps,
  ProblemNotice,
  problemMessage,
  to,
  useClusterActions,
  useDraft,
  useHomeNamespace,
  useTitle,
  wasSignedOut,
} from '../../../app/index.ts';
import { Button, Checkbox, Field, LinkButton, Loading, Notice, PageHeader } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { inNamespace } from '../../../strings/design.ts';
import { jobStrings, jobEditorStrings as strings } from '../../../strings/jobs.ts';
import { problemStrings } from '../../../strings/problems.ts';
import { Editor } from '../../../widgets/editor/index.ts';
import { ComposeConverter, ComposeNotes, isComposeFile } from './compose.tsx';
import {
  containsSecret,
  type JobErrors,
  jsonSyntaxErrors,
  parseJobErrors,
  unsetSensitiveVariables,
} from './messages.ts';
import { PlanView } from './plan-view.tsx';
import { PolicyFailures, PolicyOverride } from './policy-failures.tsx';
import { type JobDraft, loadDraft, type PlannedJob, plan, runPlannedJob } from './submit.ts';

/** The page to run a new job, or to edit the job in the URL at its newest version or at `?version=`. */
export function Page({ params, query }: PageProps): JSX.Element {
  const { job: id, namespace = 'default' } = params;
  useTitle(id === undefined ? strings.title : strings.editTitle(id));
  if (id === undefined) return <NewJob />;
  const version = query.get('version');
  return <Edit key={`${namespace} ${id} ${version}`} id={id} namespace={namespace} version={version} />;
}

function NewJob(): JSX.Element {
  const namespace = useHomeNamespace();
  const draft = useMemo(() => ({ source: '', variables: '', flags: null, namespace }), [namespace]);
  return <JobEditor title={strings.title} draft={draft} draftName="new job" />;
}

/** Loads the job file, again whenever the job changes. Unsaved input is kept apart from it. */
function Edit(props: {
  readonly id: string;
  readonly namespace: string;
  readonly version: string | null;
}): JSX.Element {
  const { id, namespace, version } = props;
  const [draft, setDraft] = useState<JobDraft>();
  const [failure, setFailure] = useState<unknown>();
  const { value: job, error } = useLive(routes.jobs.get, { params: { id }, options: { namespace } });
  useEffect(() => {
    if (!job) return;
    let isLatest = true;
    setFailure(undefined);
    loadDraft(job, version).then(
      (loaded) => isLatest && setDraft(loaded),
      (cause: unknown) => isLatest && setFailure(cause),
    );
    return () => {
      isLatest = false;
    };
  }, [job?.JobModifyIndex, version]);
  const problem = failure ?? error;
  if (!draft) return problem === undefined ? <Loading lines={10} /> : <ProblemNotice error={problem} whole />;
  return (
    <>
      {failure !== undefined && <ProblemNotice error={failure} />}
      <JobEditor
        title={strings.editTitle(id)}
        draft={draft}
        draftName={`job ${namespace} ${id} ${version}`}
        job={{ ID: id, Namespace: namespace }}
      />
    </>
  );
}

const nothing: JobErrors = { source: [], variables: [], other: '' };

interface JobEditorProps {
  readonly title: string;
  readonly draft: JobDraft;
  readonly draftName: string;
  readonly job?: { readonly ID: string; readonly Namespace: string };
}

interface Submission {
  readonly planned: PlannedJob | undefined;
  readonly errors: JobErrors;
  readonly busy: 'plan' | 'run' | undefined;
  readonly clearErrors: () => void;
  readonly look: () => Promise<void>;
  readonly run: (planned: PlannedJob) => Promise<void>;
}

function useSubmission(draft: JobDraft, onSubmitted: () => void): Submission {
  const [planned, setPlanned] = useState<PlannedJob>();
  const [errors, setErrors] = useState(nothing);
  const [busy, setBusy] = useState<'plan' | 'run'>();
  const { change } = useClusterActions();
  const attempt = async (what: 'plan' | 'run', run: () => Promise<void>): Promise<void> => {
    if (busy) return;
    setBusy(what);
    setErrors(nothing);
    try {
      await run();
    } catch (error) {
      setErrors(
        (await wasSignedOut(error))
          ? { ...nothing, other: problemStrings.signedOut }
          : errorsFor(draft, error),
      );
      setPlanned(undefined);
    } finally {
      setBusy(undefined);
    }
  };
  const look = (): Promise<void> => attempt('plan', async () => setPlanned(await plan(draft)));
  const run = (of: PlannedJob): Promise<void> =>
    attempt('run', async () => {
      const href = await change(
        () => runPlannedJob(of),
        strings.submitted(inNamespace(of.target.ID, of.target.Namespace)),
      );
      onSubmitted();
      navigate(href);
    });
  return { planned, errors, busy, clearErrors: () => setErrors(nothing), look, run };
}

/** Returns the opened job's modify index if the job has changed since the draft's file was loaded. */
function newerIndex(
  { stored, job }: { readonly stored: JobDraft; readonly job: PlannedJob['target'] },
  draft: JobDraft,
  planned: PlannedJob | undefined,
): number | undefined {
  // A plan can learn of a change before the event stream does.
  const isOpened = planned?.target.ID === job.ID && planned.target.Namespace === job.Namespace;
  const latest = Math.max(stored.baseIndex ?? 0, isOpened ? planned.result.JobModifyIndex : 0);
  return latest > (draft.baseIndex ?? Number.POSITIVE_INFINITY) ? latest : undefined;
}

function JobChanged(props: { readonly job: PlannedJob['target']; readonly onKeep: () => void }): JSX.Element {
  return (
    <Notice
      tone="warn"
      title={strings.outdated}
      actions={
        <>
          <LinkButton small href={linkTo.job(props.job, 'versions')}>
            {strings.showVersions}
          </LinkButton>
          <Button small onClick={props.onKeep}>
            {strings.keepFile}
          </Button>
        </>
      }
    >
      {strings.outdatedHint}
    </Notice>
  );
}

function ScaledNotices({ draft }: { readonly draft: JobDraft }): JSX.Element {
  return (
    <>
      {draft.scaled?.map(({ name, count, inFile }) => (
        <Notice key={name} tone="warn" title={strings.scaled(name, count, inFile)}>
          {strings.scaledHint(count)}
        </Notice>
      ))}
    </>
  );
}

/** Asks for the sensitive values that a job was not stored with, or for consent to use their defaults. */
function SensitiveNotice(props: {
  readonly draft: JobDraft;
  readonly onChange: (draft: JobDraft) => void;
}): JSX.Element | null {
  const { draft, onChange } = props;
  const names = unsetSensitiveVariables(draft);
  if (names.length === 0) return null;
  return (
    <Notice tone="warn" title={strings.sensitive(names)}>
      <p>{strings.sensitiveHint}</p>
      <Checkbox
        label={strings.useDefaults}
        checked={missingValues(draft) === undefined}
        onChange={(isChecked) => onChange({ ...draft, defaulted: isChecked ? names : [] })}
      />
    </Notice>
  );
}

/** Returns why an edited job can't run yet, if a sensitive variable would get its default without consent. */
function missingValues(draft: JobDraft): string | undefined {
  const names = unsetSensitiveVariables(draft).filter((name) => !draft.defaulted?.includes(name));
  return names.length > 0 ? strings.sensitive(names) : undefined;
}

function JobEditor({ title, draft: given, draftName, job }: JobEditorProps): JSX.Element {
  const unsaved = useDraft<JobDraft>(draftName, ({ source }) => source);
  const { value: draft = given, set: setDraft } = unsaved;
  const { planned, errors, busy, clearErrors, look, run } = useSubmission(draft, unsaved.discard);
  const isPlanned = planned?.draft === draft;
  const isCompose = isComposeFile(draft.source);
  const newer = job && newerIndex({ stored: given, job }, draft, planned);
  // Other contents have nothing to do with an earlier conversion.
  const replace = (source: string): void =>
    setDraft({ ...draft, source, secrets: undefined, converted: undefined });
  return (
    <>
      <PageHeader
        title={title}
        marks={job && <span class="tag">{job.Namespace}</span>}
        crumbs={[
          { text: jobStrings.title, href: to('jobs') },
          ...(job ? [{ text: job.ID, href: linkTo.job(job) }] : []),
        ]}
        actions={
          <>
            <DiscardDraft draft={unsaved} onDiscard={clearErrors} />
            <FileButton onText={replace} />
            {!isCompose && (
              <Button kind={isPlanned ? 'plain' : 'main'} busy={busy === 'plan'} onClick={() => void look()}>
                {strings.plan}
              </Button>
            )}
            {isPlanned && (
              <Button
                kind="main"
                icon="play"
                busy={busy === 'run'}
                disabledReason={newer === undefined ? job && missingValues(draft) : strings.outdated}
                onClick={() => void run(planned)}
              >
                {strings.run}
              </Button>
            )}
          </>
        }
      />
      {job && newer !== undefined && (
        <JobChanged job={job} onKeep={() => setDraft({ ...draft, baseIndex: newer })} />
      )}
      <ScaledNotices draft={given} />
      {job && <SensitiveNotice draft={draft} onChange={setDraft} />}
      {errors.other !== '' && <PolicyFailures tone="bad" text={errors.other} />}
      <PolicyOverride draft={draft} failure={errors.other} onChange={setDraft} />
      {planned && !isPlanned && <Notice tone="off" title={strings.edited} />}
      {planned && isPlanned && <PlanView planned={planned} opened={job} />}
      {isCompose ? (
        <ComposeConverter draft={draft} onChange={setDraft} />
      ) : (
        <ComposeNotes draft={draft} onChange={setDraft} />
      )}
      {!isCompose && containsSecret(draft.source) && <Notice tone="warn" title={strings.secrets} />}
      <Editor
        label={strings.source}
        value={draft.source}
        onChange={(source) => (source === '' ? replace('') : setDraft({ ...draft, source }))}
        onSubmit={() => void look()}
        marks={errors.source}
        lines={20}
      />
      <NewJobOptions draft={draft} isNew={!job} onChange={setDraft} />
      <Variables draft={draft} onChange={setDraft} errors={errors} />
    </>
  );
}

function NewJobOptions(props: {
  readonly draft: JobDraft;
  readonly isNew: boolean;
  readonly onChange: (draft: JobDraft) => void;
}): JSX.Element {
  const { draft, isNew, onChange } = props;
  return (
    <>
      {draft.source === '' && (
        <p>
          <Button kind="quiet" small onClick={() => onChange({ ...draft, source: strings.example })}>
            {strings.withExample}
          </Button>{' '}
          <span class="muted">{strings.formats}</span>
        </p>
      )}
      {isNew && (
        <div class="filters">
          <NamespaceSelect
            value={draft.namespace}
            onChange={(namespace) => onChange({ ...draft, namespace })}
          />
          <p class="muted">{strings.namespaceHint}</p>
        </div>
      )}
    </>
  );
}

function Variables(props: {
  readonly draft: JobDraft;
  readonly onChange: (draft: JobDraft) => void;
  readonly errors: JobErrors;
}): JSX.Element | null {
  const { draft, onChange, errors } = props;
  const flags = Object.entries(draft.flags ?? {});
  const hasSome =
    flags.length > 0 ||
    draft.variables !== '' ||
    errors.variables.length > 0 ||
    /^\s*variable\s+"/m.test(draft.source);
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
      {flags.length > 0 && <p class="muted">{strings.flagsHint}</p>}
      {flags.map(([name, value]) => (
        <div class="filters" key={name}>
          <Field
            label={`-var ${name}`}
            value={value}
            lines={value.split('\n').length}
            onChange={(text) => onChange({ ...draft, flags: { ...draft.flags, [name]: text } })}
          />
          <Button
            kind="quiet"
            icon="close"
            label={strings.removeFlag(name)}
            onClick={() =>
              onChange({ ...draft, flags: Object.fromEntries(flags.filter(([each]) => each !== name)) })
            }
          />
        </div>
      ))}
    </section>
  );
}

function errorsFor(draft: JobDraft, error: unknown): JobErrors {
  if (error instanceof SyntaxError) return jsonSyntaxErrors(draft.source, error.message);
  const cause = error instanceof Error && error.cause instanceof ApiError ? error.cause : error;
  if (!(cause instanceof ApiError)) return { ...nothing, other: problemMessage(error) };
  if (hasApiReason(cause, 'job-changed')) return { ...nothing, other: strings.conflict };
  return cause.status === 403 ? { ...nothing, other: problemMessage(cause) } : parseJobErrors(cause.text);
}

function FileButton({ onText }: { readonly onText: (text: string) => void }): JSX.Element {
  return (
    <label class="button quiet file-button">
      {strings.file}
      <input
        type="file"
        class="unseen"
        accept=".hcl,.nomad,.json,.yaml,.yml,text/plain"
        onChange={(event) => {
          const [file] = event.currentTarget.files ?? [];
          void file?.text().then(onText);
          // Otherwise, choosing the same file again after editing it would do nothing.
          event.currentTarget.value = '';
        }}
      />
    </label>
  );
}
