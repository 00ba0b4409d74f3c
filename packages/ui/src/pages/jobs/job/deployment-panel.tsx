// SPDX-License-Identifier: MPL-2.0
// The active deployment of a job.

import { type Deployment, type DeploymentState, type Job, lacksHealthyCanaries, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, GuardedButton, useClusterActions } from '../../../app/index.ts';
import { Badge, Meter, parseTimestamp, Section, Time } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { deploymentState, FailDeployment, PromoteDeployment } from '../../../objects/index.ts';
import { jobRouteInput } from '../../../objects/job-actions/target.ts';
import { jobOverviewStrings as strings } from '../../../strings/jobs.ts';
import { actionStrings } from '../../../strings/objects.ts';

/** This status description is hidden, because it repeats the badge. */
const plain = 'Deployment is running';
const underWay = ['running', 'paused', 'pending', 'blocked', 'initializing', 'unblocking'];

/** Shows the progress of a job's active deployment, with buttons to promote, pause or fail it. */
export function DeploymentPanel({ job }: { readonly job: Job }): JSX.Element | null {
  const { value } = useLive(routes.jobs.deployment, jobRouteInput(job));
  if (!value || !underWay.includes(value.Status)) return null;
  return (
    <Section
      card
      title={
        <>
          {strings.deploying(value.JobVersion)} <Badge plain {...deploymentState(value.Status)} />
        </>
      }
      actions={<Decisions deployment={value} />}
    >
      <div class="columns">
        {Object.entries(value.TaskGroups ?? {}).map(([name, group]) => (
          <Progress key={name} name={name} group={group} />
        ))}
      </div>
      {Object.entries(value.Waiting ?? {}).map(([name, reason]) => (
        <p key={name} class="muted">
          {strings.groupWaits(name, reason)}
        </p>
      ))}
      {needsPromotion(value) && <p>{actionStrings.awaitsPromotion}</p>}
      {value.StatusDescription !== plain && <p class="muted">{value.StatusDescription}</p>}
    </Section>
  );
}

function Progress({ name, group }: { readonly name: string; readonly group: DeploymentState }): JSX.Element {
  const { HealthyAllocs, DesiredTotal, UnhealthyAllocs, DesiredCanaries, PlacedCanaries, Promoted } = group;
  const due = parseTimestamp(group.RequireProgressBy);
  const notes = [
    DesiredCanaries === 0 || Promoted ? '' : strings.canaries(PlacedCanaries?.length ?? 0, DesiredCanaries),
    Promoted && DesiredCanaries > 0 ? strings.promoted : '',
    UnhealthyAllocs > 0 ? strings.unhealthy(UnhealthyAllocs) : '',
  ].filter((note) => note !== '');
  return (
    <div>
      <Meter
        label={name}
        progress
        share={DesiredTotal === 0 ? 1 : HealthyAllocs / DesiredTotal}
        text={strings.healthy(HealthyAllocs, DesiredTotal)}
      />
      <small class="muted">
        {notes.join(' · ')}
        {due !== undefined && HealthyAllocs < DesiredTotal && (
          <>
            {notes.length > 0 && ' · '}
            {strings.deadline} <Time at={due} />
          </>
        )}
      </small>
    </div>
  );
}

const needsPromotion = ({ TaskGroups }: Deployment): boolean =>
  Object.values(TaskGroups ?? {}).some(
    ({ DesiredCanaries, Promoted, AutoPromote }) => DesiredCanaries > 0 && !Promoted && !AutoPromote,
  );

function Decisions({ deployment }: { readonly deployment: Deployment }): JSX.Element {
  const [open, setOpen] = useState<'promote' | 'fail'>();
  const { act } = useClusterActions();
  const permission = `submit-job on namespace ${deployment.Namespace}`;
  const isPaused = deployment.Status === 'paused';
  const pause = (): Promise<void> =>
    act(
      () =>
        client().value(routes.deployments.pause, {
          params: { id: deployment.ID },
          options: { namespace: deployment.Namespace },
          body: { DeploymentID: deployment.ID, Pause: !isPaused },
        }),
      isPaused ? actionStrings.resumed : actionStrings.paused,
    );
  const close = (): void => setOpen(undefined);
  return (
    <>
      {needsPromotion(deployment) && (
        <GuardedButton
          permission={permission}
          kind="main"
          small
          icon="deploy"
          disabledReason={lacksHealthyCanaries(deployment) ? actionStrings.canariesUnhealthy : undefined}
          onClick={() => setOpen('promote')}
        >
          {actionStrings.promote}
        </GuardedButton>
      )}
      <GuardedButton permission={permission} small onClick={() => void pause()}>
        {isPaused ? actionStrings.resume : actionStrings.pause}
      </GuardedButton>
      <GuardedButton permission={permission} small kind="danger" onClick={() => setOpen('fail')}>
        {actionStrings.fail}
      </GuardedButton>
      {open === 'promote' && <PromoteDeployment deployment={deployment} onClose={close} />}
      {open === 'fail' && <FailDeployment deployment={deployment} onClose={close} />}
    </>
  );
}
