// SPDX-License-Identifier: MPL-2.0
// An app's data and its backups.

import { type BackupSource, type ProjectVolume, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, problemMessage } from '../../app/index.ts';
import { Badge, type Column, parseTimestamp, Section, Table, Time } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { appStrings as strings } from '../../strings/apps.ts';
import type { AppProps } from './view.ts';

/** Lists where an app's data is, and when it was last backed up. */
export function Volumes({ app: { Namespace, Volumes: mounts } }: AppProps): JSX.Element {
  const { value, error } = useLive(
    routes.backup.list,
    mounts?.length ? { options: { namespace: Namespace } } : undefined,
    { everyMs: 15_000 },
  );
  const unknown = error !== undefined && (
    <Badge plain tone="off" label={strings.backupUnknown} title={problemMessage(error)} />
  );
  const columns: readonly Column<ProjectVolume>[] = [
    {
      key: 'mount',
      title: strings.mount,
      cell: ({ Service, Target }) => (
        <span class="long">
          {Service}: {Target}
        </span>
      ),
    },
    {
      key: 'data',
      title: strings.data,
      cell: ({ Source, Host }) => <span class="long">{strings.onHost(Source, Host)}</span>,
    },
    {
      key: 'backup',
      title: strings.lastBackup,
      cell: (volume) => (value ? <LastBackup volume={volume} sources={value.Sources ?? []} /> : unknown),
    },
  ];
  return (
    <Section title={strings.volumes}>
      <Table
        label={strings.volumes}
        columns={columns}
        rows={mounts ?? []}
        keyOf={({ Service, Target }) => `${Service} ${Target}`}
        href={({ VolumeIDs }) => VolumeIDs?.[0] && linkTo.volume('host', { ID: VolumeIDs[0], Namespace })}
        empty={<p class="muted">{strings.noVolumes}</p>}
      />
    </Section>
  );
}

/** Of several replicas, the one with the oldest backup counts. */
function LastBackup({
  volume,
  sources,
}: {
  readonly volume: ProjectVolume;
  readonly sources: readonly BackupSource[];
}): JSX.Element {
  const own =
    volume.Kind === 'docker'
      ? sources.filter(({ Kind, Name }) => Kind === 'docker' && Name === volume.Source)
      : (volume.VolumeIDs ?? []).map((id) => sources.find(({ ID }) => ID === id));
  const oldest =
    own.length > 0 ? Math.min(...own.map((each) => parseTimestamp(each?.Backups?.[0]?.Time) ?? 0)) : 0;
  const failure = own.map((each) => each?.Error || each?.RepositoryError).find(Boolean);
  return (
    <>
      {oldest > 0 ? <Time at={oldest} /> : <Badge plain tone="warn" label={strings.noBackup} />}{' '}
      {failure && <Badge plain tone="bad" label={strings.backupFailed} title={failure} />}
      {!failure && own.some((each) => each?.Overdue) && (
        <Badge plain tone="warn" label={strings.backupOverdue} />
      )}
    </>
  );
}
