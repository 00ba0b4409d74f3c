// SPDX-License-Identifier: MPL-2.0
// The plan section of the job editor.

import type { JobPlanResult } from '@serai/api';
import type { JSX } from 'preact';
import { Notice, parseTimestamp, Section, Time } from '../../../design/index.ts';
import { AllocationTable, JobDiffView } from '../../../objects/index.ts';
import { jobEditorStrings as strings } from '../../../strings/jobs.ts';
import { describePlacementFailure, summarizePlan } from './messages.ts';

/** Shows a job plan: placement failures, warnings, scheduler actions, the diff and preemptions. */
export function PlanView({ result }: { readonly result: JobPlanResult }): JSX.Element {
  const next = parseTimestamp(result.NextPeriodicLaunch);
  const pushed = result.Annotations?.PreemptedAllocs ?? [];
  return (
    <Section title={strings.planTitle}>
      {Object.entries(result.FailedTGAllocs ?? {}).map(([group, metric]) => (
        <Notice key={group} tone="warn" title={strings.unplaced(group)}>
          {describePlacementFailure(metric)}
        </Notice>
      ))}
      {result.Warnings !== '' && (
        <Notice tone="warn" title={strings.warnings}>
          <span class="lines">{result.Warnings}</span>
        </Notice>
      )}
      <ul class="plan-effects">
        {summarizePlan(result).map(([group, text]) => (
          <li key={group}>
            <strong>{group}</strong> {text}
          </li>
        ))}
        {next !== undefined && (
          <li>
            {strings.nextLaunch} <Time at={next} exact />
          </li>
        )}
      </ul>
      {result.Diff && <JobDiffView diff={result.Diff} />}
      {pushed.length > 0 && (
        <>
          <p>{strings.preempts}</p>
          <AllocationTable rows={pushed} />
        </>
      )}
    </Section>
  );
}
