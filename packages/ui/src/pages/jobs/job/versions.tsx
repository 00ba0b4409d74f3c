// SPDX-License-Identifier: MPL-2.0
// The Versions tab of a job.

import { type Job, type JobDiff, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { GuardedButton, ProblemNotice, pageOf, setQuery } from '../../../app/index.ts';
import { Badge, Button, LinkButton, Loading, nanosecondsOf, Select, Time } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { changeCount, diffSummary, JobDiffView, RevertJob } from '../../../objects/index.ts';
import { jobTexts, versionTexts as texts } from '../../../strings/jobs.ts';
import { actionTexts } from '../../../strings/objects.ts';
import { ofJob, type ViewProps } from './view.ts';

/** Lists a job's stored versions with their diffs, and buttons to edit or roll back. */
export function Versions({ job, query }: ViewProps): JSX.Element {
  const against = query.get('against') ?? '';
  const { value, error, again } = useLive(routes.jobs.versions, {
    ...ofJob(job),
    query: { diffs: true, ...(/^\d+$/.test(against) ? { diff_version: Number(against) } : {}) },
  });
  if (!value)
    return error === undefined ? <Loading lines={6} /> : <ProblemNotice error={error} again={again} whole />;
  const versions = value.Versions ?? [];
  return (
    <>
      <div class="filters">
        <Select
          label={texts.compare}
          value={against}
          onChange={(text) => setQuery({ against: text })}
          options={[
            { value: '', text: texts.before },
            ...versions.map(({ Version }) => ({ value: String(Version), text: jobTexts.version(Version) })),
          ]}
        />
      </div>
      <ul class="versions">
        {versions.map((version, i) => (
          <VersionLine key={version.Version} version={version} diff={value.Diffs?.[i]} isCurrent={i === 0} />
        ))}
      </ul>
    </>
  );
}

interface VersionProps {
  readonly version: Job;
  readonly diff: JobDiff | undefined;
  readonly isCurrent: boolean;
}

function VersionLine({ version, diff, isCurrent }: VersionProps): JSX.Element {
  const [open, setOpen] = useState(false);
  const [reverting, setReverting] = useState(false);
  const changes = diff ? changeCount(diff) : 0;
  return (
    <li>
      <div class="version-line">
        <strong>{jobTexts.version(version.Version)}</strong>
        {isCurrent && <Badge tone="busy" plain word={texts.current} />}
        {version.Stable && <Badge tone="good" plain word={texts.stable} />}
        {version.Stop && <Badge tone="off" plain word={texts.stopped} />}
        {version.VersionTag && (
          <span class="tag" title={version.VersionTag.Description}>
            {version.VersionTag.Name}
          </span>
        )}
        <span class="muted">
          <Time at={nanosecondsOf(version.SubmitTime)} />
        </span>
        <div class="actions">
          {changes > 0 && (
            <Button small kind="quiet" pressed={open} onClick={() => setOpen(!open)}>
              {open ? texts.hide : texts.changes(changes)}
            </Button>
          )}
          <LinkButton
            small
            kind="quiet"
            href={pageOf.job(version, 'edit', { version: String(version.Version) })}
          >
            {texts.edit}
          </LinkButton>
          {!isCurrent && !version.Stop && (
            <GuardedButton
              right={`submit-job on namespace ${version.Namespace}`}
              small
              icon="revert"
              onClick={() => setReverting(true)}
            >
              {actionTexts.revert}
            </GuardedButton>
          )}
        </div>
      </div>
      {!open && diff && changes > 0 && <p class="muted">{diffSummary(diff)}</p>}
      {!diff && <p class="muted">{texts.first}</p>}
      {open && diff && <JobDiffView diff={diff} />}
      {reverting && <RevertJob job={version} version={version.Version} onClose={() => setReverting(false)} />}
    </li>
  );
}
