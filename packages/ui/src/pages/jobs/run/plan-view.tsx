// SPDX-License-Identifier: MPL-2.0
// The plan section of the job editor.

import type { JSX } from 'preact';
import { Notice, parseTimestamp, Section, Time } from '../../../design/index.ts';
import { AllocationTable, JobDiffView } from '../../../objects/index.ts';
import { inNamespace } from '../../../strings/design.ts';
import { composeStrings } from '../../../strings/first-app.ts';
import { jobEditorStrings as strings } from '../../../strings/jobs.ts';
import { describePlacementFailure, summarizePlan } from './messages.ts';
import { PolicyFailures } from './policy-failures.tsx';
import type { PlannedJob } from './submit.ts';

/** Shows a job plan: placement failures, warnings, scheduler actions, the diff and preemptions. */
export function PlanView({
  planned: { result, target, differing },
  opened,
}: {
  readonly planned: PlannedJob;
  /** The job that the editor was opened for, if any. */
  readonly opened: PlannedJob['target'] | undefined;
}): JSX.Element {
  const name = inNamespace(target.ID, target.Namespace);
  const exists = result.JobModifyIndex > 0;
  const isOpened = opened?.ID === target.ID && opened.Namespace === target.Namespace;
  const next = parseTimestamp(result.NextPeriodicLaunch);
  const pushed = result.Annotations?.PreemptedAllocs ?? [];
  return (
    <Section title={strings.planTitle}>
      {isOpened || (!opened && !exists) ? (
        <p>{exists ? strings.updates(name) : strings.creates(name)}</p>
      ) : (
        <Notice tone="warn" title={exists ? strings.replaces(name) : strings.creates(name)}>
          {opened && strings.otherJob(inNamespace(opened.ID, opened.Namespace))}
        </Notice>
      )}
      {Object.entries(result.FailedTGAllocs ?? {}).map(([group, metric]) => (
        <Notice key={group} tone="warn" title={strings.unplaced(group)}>
          {describePlacementFailure(metric)}
        </Notice>
      ))}
      {differing.length > 0 && (
        <Notice tone="warn" title={composeStrings.differing(differing.join(', '))}>
          {composeStrings.differingHint}
        </Notice>
      )}
      {result.Warnings !== '' && (
        <PolicyFailures tone="warn" text={result.Warnings} title={strings.warnings} />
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
