// SPDX-License-Identifier: MPL-2.0
// The plan section of the job editor.

import type { JobPlanResult } from '@serai/api';
import type { JSX } from 'preact';
import { Notice, Section, Time, timeOf } from '../../../design/index.ts';
import { AllocationTable, JobDiffView } from '../../../objects/index.ts';
import { runTexts as texts } from '../../../strings/jobs.ts';
import { effectsOf, metricText } from './messages.ts';

/** Shows a job plan: placement failures, warnings, scheduler actions, the diff and preemptions. */
export function PlanView({ result }: { readonly result: JobPlanResult }): JSX.Element {
  const next = timeOf(result.NextPeriodicLaunch);
  const pushed = result.Annotations?.PreemptedAllocs ?? [];
  return (
    <Section title={texts.planTitle}>
      {Object.entries(result.FailedTGAllocs ?? {}).map(([group, metric]) => (
        <Notice key={group} tone="warn" title={texts.noRoom(group)}>
          {metricText(metric)}
        </Notice>
      ))}
      {result.Warnings !== '' && (
        <Notice tone="warn" title={texts.warnings}>
          <span class="lines">{result.Warnings}</span>
        </Notice>
      )}
      <ul class="plan-effects">
        {effectsOf(result).map(([group, text]) => (
          <li key={group}>
            <strong>{group}</strong> {text}
          </li>
        ))}
        {next !== undefined && (
          <li>
            {texts.nextLaunch} <Time at={next} exact />
          </li>
        )}
      </ul>
      {result.Diff && <JobDiffView diff={result.Diff} />}
      {pushed.length > 0 && (
        <>
          <p>{texts.preempts}</p>
          <AllocationTable rows={pushed} />
        </>
      )}
    </Section>
  );
}
