// SPDX-License-Identifier: MPL-2.0
// Scaling a task group.

import { type Job, routes, type TaskGroup } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, useActor } from '../../../app/index.ts';
import { Confirm, Field } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { overviewTexts as texts } from '../../../strings/jobs.ts';
import { ofJob } from './view.ts';

/** Maximum number of additional allocations for which capacity is checked. */
const mostMore = 1000;

interface ScaleProps {
  readonly job: Job;
  readonly group: TaskGroup;
  readonly onClose: () => void;
}

/** Dialog that changes a task group's count, and shows whether there is capacity or how many allocations stop. */
export function ScaleGroup({ job, group, onClose }: ScaleProps): JSX.Element {
  const [text, setText] = useState(String(group.Count));
  const [reason, setReason] = useState('');
  const { change } = useActor();
  const count = /^\d{1,6}$/.test(text) ? Number(text) : undefined;
  const more = (count ?? group.Count) - group.Count;
  const scale = (): Promise<unknown> => {
    if (count === undefined) return Promise.reject(new Error(texts.scaleCount));
    const body = {
      Count: count,
      Target: { Group: group.Name },
      Message: reason,
      Error: false,
      Meta: null,
      PolicyOverride: false,
    };
    return change(
      () => client().value(routes.scaling.scaleJob, { ...ofJob(job), body }),
      texts.scaled(group.Name, count),
    );
  };
  return (
    <Confirm title={texts.scaleTitle(group.Name)} action={texts.scale} run={scale} onClose={onClose}>
      <Field
        label={texts.scaleCount}
        type="number"
        value={text}
        onChange={setText}
        wrong={count === undefined ? texts.scaleCount : undefined}
        hint={
          group.Scaling
            ? texts.scaleRange(group.Scaling.Min, group.Scaling.Max)
            : texts.scaleFrom(group.Count)
        }
      />
      {more > 0 && <Room job={job} group={group} more={Math.min(more, mostMore)} />}
      {more < 0 && <p>{texts.scaleFewer(-more)}</p>}
      <Field label={texts.scaleReason} value={reason} onChange={setReason} />
    </Confirm>
  );
}

function Room({
  job,
  group,
  more,
}: Omit<ScaleProps, 'onClose'> & { readonly more: number }): JSX.Element | null {
  const { value } = useLive(routes.overview.placement, { ...ofJob(job), query: { group: group.Name, more } });
  const found = value?.[0];
  if (!found) return null;
  return (
    <p role="status">
      {texts.scaleMore(more, found.Room)} {found.Room < more && found.Why !== '' && `${found.Why}.`}
    </p>
  );
}
