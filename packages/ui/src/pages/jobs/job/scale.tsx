// SPDX-License-Identifier: MPL-2.0
// Scaling a task group.

import { type Job, routes, type TaskGroup, unguardedVolumes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, useClusterActions } from '../../../app/index.ts';
import { ConfirmDialog, capitalize, Field, Notice } from '../../../design/index.ts';
import { useLive, usePinned } from '../../../live/index.ts';
import { usePolicyOverride } from '../../../objects/index.ts';
import { jobRouteInput } from '../../../objects/job-actions/target.ts';
import { inNamespace } from '../../../strings/design.ts';
import { jobOverviewStrings as strings } from '../../../strings/jobs.ts';

/** Maximum number of additional allocations for which capacity is checked. */
const maxAdditional = 1000;

interface ScaleProps {
  readonly job: Job;
  readonly group: TaskGroup;
  readonly onClose: () => void;
}

/** Dialog that changes a task group's count, and shows whether there is capacity or how many allocations stop. */
export function ScaleGroup({ job: latest, group, onClose }: ScaleProps): JSX.Element {
  const job = usePinned(latest);
  const override = usePolicyOverride(job.Namespace);
  const [text, setText] = useState(String(group.Count));
  const [reason, setReason] = useState('');
  const { change } = useClusterActions();
  const count = /^\d{1,6}$/.test(text) ? Number(text) : undefined;
  const more = (count ?? group.Count) - group.Count;
  const scale = (): Promise<unknown> => {
    if (count === undefined) return Promise.reject(new Error(strings.scaleInvalid));
    const body = {
      Count: count,
      Target: { Group: group.Name },
      Message: reason,
      Error: false,
      Meta: null,
      PolicyOverride: override.isChecked,
      JobModifyIndex: job.JobModifyIndex,
    };
    return change(
      () => client().value(routes.scaling.scaleJob, { ...jobRouteInput(job), body }),
      strings.scaled(group.Name, count),
    ).catch(override.offer);
  };
  return (
    <ConfirmDialog
      title={strings.scaleTitle(group.Name, inNamespace(job.ID, job.Namespace))}
      action={strings.scale}
      revision={latest.JobModifyIndex}
      run={scale}
      onClose={onClose}
    >
      <Field
        label={strings.scaleCount}
        type="number"
        value={text}
        onChange={setText}
        error={count === undefined ? strings.scaleInvalid : undefined}
        hint={
          group.Scaling
            ? strings.scaleRange(group.Scaling.Min, group.Scaling.Max)
            : strings.scaleFrom(group.Count)
        }
      />
      {more > 0 && <Capacity job={job} group={group} more={Math.min(more, maxAdditional)} />}
      {more > 0 && group.Count + more > 1 && <SharedVolumes job={job} group={group} />}
      {more < 0 && <p>{strings.scaleFewer(-more)}</p>}
      <Field label={strings.scaleReason} value={reason} onChange={setReason} />
      {override.checkbox}
    </ConfirmDialog>
  );
}

/** Warns about volumes that would get several writers. The servers reject that only if a volume declares one writer. */
function SharedVolumes({ job, group }: Omit<ScaleProps, 'onClose'>): JSX.Element | null {
  const names = unguardedVolumes(job, group).flatMap(({ name, perAlloc }) => (perAlloc ? [] : [name]));
  if (names.length === 0) return null;
  return (
    <Notice tone="warn" title={strings.scaleShared(names)}>
      {strings.scaleSharedHint}
    </Notice>
  );
}

function Capacity({
  job,
  group,
  more,
}: Omit<ScaleProps, 'onClose'> & { readonly more: number }): JSX.Element | null {
  const { value, old } = useLive(routes.overview.placement, {
    ...jobRouteInput(job),
    query: { group: group.Name, more },
  });
  const found = value?.[0];
  if (!found || old) return null;
  return (
    <p role="status">
      {strings.scaleMore(more, found.Room)}{' '}
      {found.Room < more && found.Why !== '' && `${capitalize(found.Why)}.`}
    </p>
  );
}
