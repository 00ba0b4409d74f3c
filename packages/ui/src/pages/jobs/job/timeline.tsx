// SPDX-License-Identifier: MPL-2.0
// The change history section of the job page.

import { type Change, type Job, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { GuardedButton, to } from '../../../app/index.ts';
import {
  capitalize,
  nowMs,
  parseTimestamp,
  Section,
  StatusIcon,
  Time,
  useClipped,
} from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { changeTone, RevertJob } from '../../../objects/index.ts';
import { homeStrings } from '../../../strings/home.ts';
import { jobOverviewStrings as strings } from '../../../strings/jobs.ts';
import { actionStrings } from '../../../strings/objects.ts';

const shown = 12;
/** How far back changes are listed, in milliseconds. */
const backMs = 90 * 86_400_000;
/** The start time is rounded to this many milliseconds, so that the query stays cached. */
const stepMs = 3_600_000;

/** Lists a job's recent changes, newest first, with a rollback button. */
export function Timeline({ job }: { readonly job: Job }): JSX.Element | null {
  const [reverting, setReverting] = useState(false);
  const since = Math.floor((nowMs() - backMs) / stepMs) * stepMs * 1e6;
  const { value, nextToken } = useLive(
    routes.overview.changes,
    { query: { job: job.ID, since }, options: { namespace: job.Namespace } },
    { about: job.ID },
  );
  const { shown: changes, more } = useClipped(value ?? [], shown);
  if (changes.length === 0) return null;
  return (
    <Section
      title={strings.history}
      actions={
        job.Version > 0 && (
          <GuardedButton
            permission={`submit-job on namespace ${job.Namespace}`}
            small
            icon="revert"
            onClick={() => setReverting(true)}
          >
            {actionStrings.revertToStable}
          </GuardedButton>
        )
      }
    >
      <ul class="timeline">
        {changes.map((change) => (
          <Line key={`${change.Time} ${change.Operation} ${change.What}`} change={change} />
        ))}
      </ul>
      {more ??
        (nextToken && (
          <a href={to('changes', { job: job.ID, namespace: job.Namespace, since: '2160h' })}>
            {homeStrings.allChanges}
          </a>
        ))}
      {reverting && <RevertJob job={job} onClose={() => setReverting(false)} />}
    </Section>
  );
}

function Line({ change }: { readonly change: Change }): JSX.Element {
  const { What, Why, Who } = change;
  return (
    <li>
      <StatusIcon tone={changeTone(change)} />
      <div>
        <p>
          <strong>{capitalize(What)}</strong>
          {Who !== '' && <span class="muted"> {strings.by(Who)}</span>}
        </p>
        {Why !== '' && <p class="muted">{Why}</p>}
      </div>
      <span class="muted">
        <Time at={parseTimestamp(change.Time)} />
      </span>
    </li>
  );
}
