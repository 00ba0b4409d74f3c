// SPDX-License-Identifier: MPL-2.0
// The Versions tab of a job.

import { type Job, type JobDiff, type ProjectRelease, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { GuardedButton, linkTo, ProblemNotice, setQuery } from '../../../app/index.ts';
import { Badge, Button, LinkButton, Loading, nanosecondsToMs, Select, Time } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { changeCount, diffSummary, JobDiffView, RevertJob } from '../../../objects/index.ts';
import { jobRouteInput } from '../../../objects/job-actions/target.ts';
import { jobStrings, versionStrings as strings } from '../../../strings/jobs.ts';
import { actionStrings } from '../../../strings/objects.ts';
import { isAppJob, type JobTabProps } from './view.ts';

/** Lists a job's stored versions with their diffs, and buttons to edit or roll back. */
export function Versions({ job, query }: JobTabProps): JSX.Element {
  const against = query.get('against') ?? '';
  const { value, error, retry } = useLive(routes.jobs.versions, {
    ...jobRouteInput(job),
    query: { diffs: true, ...(/^\d+$/.test(against) ? { diff_version: Number(against) } : {}) },
  });
  const releases = useLive(routes.project.get, isAppJob(job) ? jobRouteInput(job) : undefined).value
    ?.Releases;
  const deployments = useLive(routes.jobs.deployments, jobRouteInput(job)).value;
  const failed = new Set(
    [...(releases ?? []), ...(deployments ?? [])].flatMap(({ Status, JobVersion }) =>
      Status === 'failed' ? JobVersion : [],
    ),
  );
  if (!value)
    return error === undefined ? <Loading lines={6} /> : <ProblemNotice error={error} retry={retry} whole />;
  const versions = value.Versions ?? [];
  return (
    <>
      <div class="filters">
        <Select
          label={strings.compare}
          value={against}
          onChange={(text) => setQuery({ against: text })}
          options={[
            { value: '', text: strings.previous },
            ...versions.map(({ Version }) => ({ value: String(Version), text: jobStrings.version(Version) })),
          ]}
        />
      </div>
      <ul class="versions">
        {versions.map((version, i) => (
          <VersionLine
            key={version.Version}
            version={version}
            diff={value.Diffs?.[i]}
            isCurrent={i === 0}
            hasFailed={!version.Stable && failed.has(version.Version)}
            release={releases?.find(({ JobVersion }) => JobVersion === version.Version)}
          />
        ))}
      </ul>
    </>
  );
}

interface VersionProps {
  readonly version: Job;
  readonly diff: JobDiff | undefined;
  readonly isCurrent: boolean;
  readonly hasFailed: boolean;
  readonly release: ProjectRelease | undefined;
}

function VersionLine({ version, diff, isCurrent, hasFailed, release }: VersionProps): JSX.Element {
  const [open, setOpen] = useState(false);
  const [reverting, setReverting] = useState(false);
  const changes = diff ? changeCount(diff) : 0;
  return (
    <li>
      <div class="version-line">
        <strong>{jobStrings.version(version.Version)}</strong>
        {isCurrent && <Badge tone="busy" plain label={strings.current} />}
        {version.Stable && <Badge tone="good" plain label={strings.stable} />}
        {hasFailed && <Badge tone="bad" plain label={strings.failed} />}
        {version.Stop && <Badge tone="off" plain label={strings.stopped} />}
        {version.Origin?.Commit && (
          <code title={`${version.Origin.Source}: ${version.Origin.Path}`}>
            {version.Origin.Commit.slice(0, 12)}
          </code>
        )}
        {version.VersionTag && (
          <span class="tag" title={version.VersionTag.Description}>
            {version.VersionTag.Name}
          </span>
        )}
        <span class="muted">
          <Time at={nanosecondsToMs(version.SubmitTime)} />
        </span>
        <div class="actions">
          {changes > 0 && (
            <Button small kind="quiet" pressed={open} onClick={() => setOpen(!open)}>
              {open ? strings.hide : strings.changes(changes)}
            </Button>
          )}
          <LinkButton
            small
            kind="quiet"
            href={linkTo.job(version, 'edit', { version: String(version.Version) })}
          >
            {strings.edit}
          </LinkButton>
          {!isCurrent && !version.Stop && (version.Stable || !isAppJob(version)) && (
            <GuardedButton
              permission={`submit-job on namespace ${version.Namespace}`}
              small
              icon="revert"
              onClick={() => setReverting(true)}
            >
              {actionStrings.revert}
            </GuardedButton>
          )}
        </div>
      </div>
      {!open && diff && changes > 0 && (
        <p class="muted">{release?.Changes?.join('; ') || diffSummary(diff)}</p>
      )}
      {!diff && <p class="muted">{strings.oldest}</p>}
      {open && diff && <JobDiffView diff={diff} />}
      {reverting && <RevertJob job={version} version={version.Version} onClose={() => setReverting(false)} />}
    </li>
  );
}
