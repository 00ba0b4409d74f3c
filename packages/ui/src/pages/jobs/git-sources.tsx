// SPDX-License-Identifier: MPL-2.0
// The page of Git sources.

import { GitCompose, type GitSource, GitSourceSpec, isGitCommitOpen, make, routes } from '@serai/api';
import type { JSX } from 'preact';
import { client, GuardedButton, linkTo, useClusterActions } from '../../app/index.ts';
import { Badge, type Column, PageHeader, parseTimestamp, Time } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { gitCommitBadge } from '../../objects/index.ts';
import { gitSourceStrings as strings } from '../../strings/git-sources.ts';
import { pageTitles } from '../../strings/pages.ts';
import { recordStrings } from '../../strings/records.ts';
import { commaList, type RecordField, type RecordKind, RecordList } from '../../widgets/records/index.ts';

type Draft = GitSourceSpec & { readonly Name: string };
type KeysOf<V> = { [K in keyof Draft]-?: Draft[K] extends V ? K : never }[keyof Draft];

const text = (name: KeysOf<string>) => ({
  get: (draft: Draft) => draft[name],
  set: (draft: Draft, value: string) => ({ ...draft, [name]: value.trim() }),
});
const choice = (name: KeysOf<boolean>) => ({
  get: (draft: Draft) => String(draft[name]),
  set: (draft: Draft, value: string) => ({ ...draft, [name]: value === 'true' }),
});
const withCompose = (draft: Draft, change: Partial<GitCompose>): Draft => ({
  ...draft,
  Compose: make(GitCompose, { ...draft.Compose, ...change }),
});
const composeText = (name: 'ProjectName' | 'BuildNode') => ({
  get: (draft: Draft) => draft.Compose?.[name] ?? '',
  set: (draft: Draft, value: string) => withCompose(draft, { [name]: value.trim() }),
});
const composeList = (name: 'Files' | 'EnvFiles' | 'Profiles') => ({
  get: (draft: Draft) => draft.Compose?.[name]?.join(', ') ?? '',
  set: (draft: Draft, value: string) => withCompose(draft, { [name]: commaList(value) }),
});

const fields: readonly RecordField<Draft>[] = [
  { label: recordStrings.name, isFixed: true, ...text('Name') },
  { label: strings.namespace, isFixed: true, ...text('Namespace') },
  { label: strings.url, ...text('URL') },
  { label: strings.branch, hint: strings.branchHint, ...text('Branch') },
  { label: strings.path, ...text('Path') },
  {
    label: strings.policies,
    hint: strings.policiesHint,
    get: ({ Policies }) => (Policies ?? []).join(', '),
    set: (draft, value) => ({ ...draft, Policies: commaList(value), Management: false }),
  },
  { label: strings.prune, options: strings.pruneOptions, ...choice('Prune') },
  { label: strings.paused, options: strings.pausedOptions, ...choice('Paused') },
  { label: strings.username, ...text('Username') },
  { label: strings.password, hint: strings.secretHint, ...text('Password') },
  { label: strings.sshKey, hint: strings.secretHint, lines: 2, ...text('SSHKey') },
  { label: strings.knownHosts, lines: 2, ...text('KnownHosts') },
  { label: strings.signers, hint: strings.signersHint, lines: 2, ...text('Signers') },
  { label: strings.composeFiles, hint: strings.composeFilesHint, ...composeList('Files') },
  { label: strings.envFiles, hint: strings.envFilesHint, ...composeList('EnvFiles') },
  { label: strings.profiles, ...composeList('Profiles') },
  { label: strings.projectName, ...composeText('ProjectName') },
  { label: strings.buildNode, hint: strings.buildNodeHint, ...composeText('BuildNode') },
];

const blank: Draft = {
  ...make(GitSourceSpec, { Namespace: 'default', Compose: make(GitCompose, {}) }),
  Name: '',
};

const kind: RecordKind<Draft> = {
  strings,
  idOf: ({ Name }) => Name,
  permission: () => 'management',
  blank,
  fields,
  read: async (name) => {
    const source = await client().value(routes.gitSources.get, { params: { name } });
    return { ...blank, ...Object.fromEntries(Object.entries(source).filter(([field]) => field in blank)) };
  },
  save: ({ Name: name, ...body }) => client().value(routes.gitSources.put, { params: { name }, body }),
  remove: (name) => client().value(routes.gitSources.delete, { params: { name } }),
};

/** The page that lists, creates, edits, syncs and deletes Git sources. */
export function Page(): JSX.Element {
  return (
    <>
      <PageHeader title={pageTitles.gitSources} />
      <RecordList
        title={pageTitles.gitSources}
        kind={kind}
        result={useLive(routes.gitSources.list, { options: { namespace: '*' } })}
        idOf={({ Name }) => Name}
        columns={columns}
      />
    </>
  );
}

const columns: readonly Column<GitSource>[] = [
  { key: 'name', title: recordStrings.name, cell: ({ Name }) => <strong>{Name}</strong> },
  { key: 'namespace', title: strings.namespace, cell: ({ Namespace }) => Namespace },
  {
    key: 'repository',
    title: strings.repository,
    cell: ({ URL, Branch, Path }) => [URL, Branch, Path].filter(Boolean).join(' · '),
  },
  {
    key: 'app',
    title: strings.app,
    cell: ({ Project: ID, Namespace }) => ID && <a href={linkTo.app({ ID, Namespace })}>{ID}</a>,
  },
  { key: 'commit', title: strings.commit, cell: (source) => <Commit source={source} /> },
  { key: 'status', title: strings.status, wide: true, cell: (source) => <Status source={source} /> },
  { key: 'sync', title: '', end: true, cell: (source) => !source.Paused && <SyncNow source={source} /> },
];

interface Props {
  readonly source: GitSource;
}

function Commit({ source }: Props): JSX.Element | null {
  const at = parseTimestamp(source.AppliedAt);
  return at === undefined ? null : (
    <>
      <code>{source.AppliedCommit.slice(0, 12)}</code> <Time at={at} />
    </>
  );
}

function Status({ source }: Props): JSX.Element {
  const { Paused, Error: error, Held, Undeployed, Warnings, AppliedCommit } = source;
  const { states } = strings;
  if (Paused || (error === '' && AppliedCommit === '' && !source.Commits?.length))
    return <Badge tone="off" label={Paused ? states.paused : states.pending} />;
  return (
    <>
      <SyncBadge source={source} />{' '}
      {error || [...(Held ?? []), ...(Undeployed ?? []), ...(Warnings ?? [])].join('; ')}
    </>
  );
}

function SyncBadge({ source: { Error: error, Held, Undeployed, Commits } }: Props): JSX.Element {
  const { states } = strings;
  const [newest] = Commits ?? [];
  if (newest && newest.State !== 'released') return <Badge {...gitCommitBadge(newest)} />;
  if (error !== '') return <Badge tone="bad" label={states.failing} />;
  if (Held?.length) return <Badge tone="busy" label={states.held} />;
  if (Undeployed?.length) return <Badge tone="bad" label={states.degraded} />;
  return <Badge tone="good" label={states.synced} />;
}

function SyncNow({ source: { Name: name, Namespace } }: Props): JSX.Element {
  const { act } = useClusterActions();
  const sync = async (): Promise<void> => {
    const { Error: error, Commits } = await client().value(routes.gitSources.sync, {
      params: { name },
      query: { retry: true },
    });
    // An earlier commit's failure stays the source's error while the newest is under way.
    const isUnderWay = Commits?.[0] && isGitCommitOpen(Commits[0]) && Commits[0].Reason === '';
    if (error !== '' && !isUnderWay) throw new Error(error);
  };
  return (
    <GuardedButton
      permission={`submit-job on namespace ${Namespace}`}
      small
      onClick={() => void act(sync, strings.synced(name))}
    >
      {strings.sync}
    </GuardedButton>
  );
}
