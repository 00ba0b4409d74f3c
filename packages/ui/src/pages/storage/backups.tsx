// SPDX-License-Identifier: MPL-2.0
// The page of backups.

import { type BackupOperation, type BackupOverview, type BackupSource, routes } from '@serai/api';
import type { JSX } from 'preact';
import { to } from '../../app/index.ts';
import {
  Badge,
  type Column,
  DescriptionList,
  formatBytes,
  formatDuration,
  Notice,
  PageHeader,
  parseTimestamp,
  Section,
  Table,
  Time,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { Loaded, operationBadge } from '../../objects/index.ts';
import { backupStrings as strings } from '../../strings/backups.ts';
import { pageTitles } from '../../strings/pages.ts';
import { Actions, Cancel, type SourceProps, Start } from './backup-actions.tsx';

/** Backups cause no events, so they are fetched at this interval in milliseconds. */
const everyMs = 2_000;

/** The page that shows the backups of the state and of volumes, and makes, verifies and restores them. */
export function Page(): JSX.Element {
  const result = useLive(routes.backup.list, { options: { namespace: '*' } }, { everyMs });
  return (
    <>
      <PageHeader title={pageTitles.backups} />
      <Loaded result={result}>{(overview) => <Overview overview={overview} />}</Loaded>
    </>
  );
}

function Overview({ overview }: { readonly overview: BackupOverview }): JSX.Element {
  const { Configured, Trial, Settings, Sources, Operations } = overview;
  const actions = Settings ? (
    <>
      <Start route="run" />
      <Start route="verify" />
    </>
  ) : undefined;
  return (
    <>
      {!Configured && (
        <Notice tone="warn" title={strings.noTarget}>
          {strings.noTargetHint} <code>serai backup setup</code>
        </Notice>
      )}
      {Trial && (
        <Notice tone="warn" title={strings.trial}>
          {strings.trialHint}
        </Notice>
      )}
      {Settings && (
        <DescriptionList
          items={[
            [strings.target, Settings.URL],
            [
              strings.interval,
              Settings.Interval > 0 ? formatDuration(Settings.Interval / 1e6) : strings.onRequest,
            ],
            Settings.Interval > 0
              ? [strings.nextRun, <Time exact at={parseTimestamp(Settings.NextRun)} />]
              : undefined,
            [strings.retention, strings.keeps(Settings.KeepLast, Settings.KeepDaily, Settings.KeepWeekly)],
          ]}
        />
      )}
      <Section title={strings.sources} actions={actions}>
        <Table
          label={strings.sources}
          columns={[
            ...sourceColumns,
            {
              key: 'actions',
              title: '',
              end: true,
              cell: (source) => <Actions source={source} hasTarget={Configured} />,
            },
          ]}
          rows={Sources ?? []}
          keyOf={({ ID }) => ID}
          namespaceOf={({ Namespace }) => Namespace}
          empty={<p class="muted">{strings.noSources}</p>}
        />
      </Section>
      <Section title={strings.operations} actions={<a href={to('operations')}>{strings.allOperations}</a>}>
        <Table
          label={strings.operations}
          columns={operationColumns}
          rows={Operations ?? []}
          keyOf={({ ID }) => ID}
          empty={<p class="muted">{strings.noOperations}</p>}
        />
      </Section>
    </>
  );
}

const sourceColumns: readonly Column<BackupSource>[] = [
  {
    key: 'name',
    title: strings.name,
    cell: ({ Name, Backups }) => (
      <>
        <strong>{Name}</strong>
        <small class="muted if-narrow">
          <Time at={parseTimestamp(Backups?.[0]?.Time)} />
        </small>
      </>
    ),
  },
  { key: 'status', title: strings.status, cell: (source) => <Status source={source} /> },
  {
    key: 'last',
    title: strings.last,
    wide: true,
    cell: ({ Backups }) => <Time at={parseTimestamp(Backups?.[0]?.Time)} />,
  },
  {
    key: 'size',
    title: strings.size,
    end: true,
    wide: true,
    cell: ({ Backups }) => Backups?.[0] && formatBytes(Backups[0].Bytes),
  },
  { key: 'node', title: strings.node, wide: true, cell: ({ NodeName }) => NodeName },
  { key: 'mode', title: strings.mode, wide: true, cell: (source) => <BackupMode source={source} /> },
  {
    key: 'verified',
    title: strings.verified,
    wide: true,
    cell: ({ Verified }) => <Time at={parseTimestamp(Verified)} />,
  },
  {
    key: 'restored',
    title: strings.restored,
    wide: true,
    cell: (source) => source.Kind !== 'state' && <Restored source={source} />,
  },
];

function BackupMode({ source: { Mode, RecipeObstacle } }: SourceProps): JSX.Element {
  return (
    <>
      {Mode}
      {RecipeObstacle && <p class="muted">{strings.recipeUnused(RecipeObstacle)}</p>}
    </>
  );
}

function Restored({ source: { LastRestore: last, RehearsalObstacle } }: SourceProps): JSX.Element {
  return (
    <>
      {last ? <Time at={parseTimestamp(last.Time)} /> : strings.neverRestored}{' '}
      {last && strings.took(formatDuration(last.Duration / 1e6), last.IsRehearsal)}
      {RehearsalObstacle && <p class="muted">{strings.notRehearsed(RehearsalObstacle)}</p>}
    </>
  );
}

function Status({
  source: {
    Kind,
    NodeID,
    NodeName,
    Mode,
    AwaitsDump,
    AwaitsRebuild,
    Error: error,
    RepositoryError,
    RehearsalError,
    Backups,
    Overdue,
    BeforeShrink,
    Copies,
  },
}: SourceProps): JSX.Element {
  const { states } = strings;
  if (Kind !== 'state' && NodeID === '') return <Badge tone="off" label={states.deleted} />;
  if (AwaitsRebuild) return <Badge tone="warn" label={states.awaitsRebuild} />;
  if (Kind !== 'state' && NodeName === '') return <Badge tone="bad" label={states.lost} />;
  if (AwaitsDump) return <Badge tone="bad" label={states.awaitsDump} />;
  if (Mode === 'off') return <Badge tone="off" label={states.off} />;
  const warning =
    (Overdue && states.overdue) ||
    (BeforeShrink && states.shrank) ||
    (Copies?.some(({ Diverged }) => Diverged) && states.diverged);
  if (error === '' && RepositoryError === '' && !RehearsalError)
    return Backups?.length && !warning ? (
      <Badge tone="good" label={states.ok} />
    ) : (
      <Badge tone="warn" label={warning || states.none} />
    );
  return (
    <>
      <Badge tone="bad" label={states.failed} /> {error || RepositoryError || RehearsalError}
    </>
  );
}

const operationColumns: readonly Column<BackupOperation>[] = [
  {
    key: 'operation',
    title: strings.operation,
    cell: ({ Kind, Subject, NodeName }) => strings.describe(strings.kinds[Kind] ?? Kind, Subject, NodeName),
  },
  { key: 'created', title: strings.created, cell: ({ Created }) => <Time at={parseTimestamp(Created)} /> },
  { key: 'status', title: strings.status, cell: (operation) => <Outcome operation={operation} /> },
  {
    key: 'pause',
    title: strings.pause,
    end: true,
    wide: true,
    cell: ({ Pause }) => Pause > 0 && formatDuration(Pause / 1e6),
  },
];

function Outcome({
  operation: { ID, Namespace, Status: status, Errors, Canceled, IsPartial = false },
}: {
  readonly operation: BackupOperation;
}): JSX.Element {
  const isOpen = status !== 'succeeded' && status !== 'failed';
  const request = { params: { id: ID }, options: { namespace: Namespace || 'default' } };
  const { value } = useLive(routes.operation.get, isOpen ? request : undefined, { everyMs });
  if (Canceled) return <Badge tone="off" label={strings.outcomes.canceled} />;
  if (status === 'succeeded') return <Badge {...operationBadge({ Status: status, IsPartial })} />;
  const steps = (value?.Progress ?? []).map(
    ({ Name, Step, DoneBytes }) => `${Name}: ${Step}${DoneBytes > 0 ? ` (${formatBytes(DoneBytes)})` : ''}`,
  );
  return (
    <>
      <Badge tone={isOpen ? 'busy' : 'bad'} label={strings.outcomes[isOpen ? 'running' : 'failed']} />{' '}
      {(isOpen ? steps : (Errors ?? [])).join('; ')}
      {isOpen && value?.WaitingFor && strings.waitingFor(value.WaitingFor)}{' '}
      {isOpen && <Cancel id={ID} namespace={Namespace} />}
    </>
  );
}
