// SPDX-License-Identifier: MPL-2.0
// The logs of one release, or of one service in it.

import { type AllocListStub, type Project, routes } from '@serai/api';
import type { JSX } from 'preact';
import { setQuery, to } from '../../app/index.ts';
import { EmptyState, Select } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { Loaded } from '../../objects/index.ts';
import { appStrings, releaseStrings as strings } from '../../strings/apps.ts';
import { logSearchStrings } from '../../strings/logs.ts';
import { LogViewer } from '../../widgets/logs/index.ts';
import { type AppProps, appRouteInput } from './view.ts';

/** Number of a release's instances whose logs are shown, the newest first. */
const shownInstances = 100;

/** A job version without a release of its own, such as a scaling or the way back from a failure, runs the last good one. */
const releaseOfVersion = ({ Releases, Release }: Project, version: number): number | undefined =>
  Releases?.find(
    ({ JobVersion, Status, Number: number }) =>
      JobVersion === version || (JobVersion < version && (Status === 'successful' || number === Release)),
  )?.Number;

/** Streams the logs of the instances that run a release, or that ended with it. */
export function ReleaseLogs({
  app,
  number,
  service,
}: AppProps & { readonly number: number; readonly service: string }): JSX.Element {
  const selected = app.Services?.find(({ Name }) => Name === service);
  const task = selected?.Name ?? '';
  const result = useLive(routes.jobs.allocations, appRouteInput(app));
  // A service that the current release has not changed keeps its instances, with their job version.
  const isShown = ({ JobVersion, DesiredStatus, ClientStatus }: AllocListStub): boolean =>
    releaseOfVersion(app, JobVersion) === number ||
    (number === app.Release && DesiredStatus === 'run' && ClientStatus !== 'complete');
  const allocations = (result.value ?? [])
    .filter((alloc) => isShown(alloc) && (!selected || alloc.TaskGroup === selected.Group))
    .sort((a, b) => b.CreateIndex - a.CreateIndex)
    .slice(0, shownInstances)
    .map(({ ID }) => ID);
  // The runs of a scheduled service are jobs of their own.
  const scheduled = selected
    ? selected.Schedule !== undefined
    : number === app.Release && (app.Services ?? []).some(({ Schedule }) => Schedule);
  const after =
    number === app.Release
      ? Math.max(0, ...(result.value ?? []).map(({ CreateIndex }) => CreateIndex))
      : undefined;
  const search = to('logs/search', { job: app.ID, namespace: app.Namespace, task });
  const options = (app.Releases ?? []).map((each) => ({
    value: String(each.Number),
    text: `${strings.name(each.Number)} (${each.Status})`,
  }));
  return (
    <>
      <div class="filters">
        <Select
          bare
          label={appStrings.release}
          value={String(number)}
          options={options}
          onChange={(release) => setQuery({ release })}
        />
        <Select
          bare
          label={appStrings.service}
          value={task}
          options={[
            { value: '', text: appStrings.allServices },
            ...(app.Services ?? []).map(({ Name }) => ({ value: Name, text: Name })),
          ]}
          onChange={(name) => setQuery({ service: name, hide: '', cursor: '' })}
        />
      </div>
      <Loaded result={result}>
        {() =>
          allocations.length === 0 && !selected?.Schedule ? (
            <EmptyState title={strings.noLogs} actions={<a href={search}>{logSearchStrings.open}</a>}>
              {strings.noLogsHint}
            </EmptyState>
          ) : (
            <LogViewer
              key={number}
              request={{
                job: app.ID,
                namespace: app.Namespace,
                allocations,
                after,
                group: '',
                task,
                scheduled,
              }}
              nameOf={(id) => id.slice(0, 4)}
            />
          )
        }
      </Loaded>
    </>
  );
}
