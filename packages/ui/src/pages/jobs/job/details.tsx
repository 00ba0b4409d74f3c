// SPDX-License-Identifier: MPL-2.0
// The settings, metadata, payload and volumes of a job.

import type { Job } from '@serai/api';
import type { JSX } from 'preact';
import { to } from '../../../app/index.ts';
import { DescriptionList, fromBase64, Section, Table } from '../../../design/index.ts';
import { jobOverviewStrings } from '../../../strings/jobs.ts';

const strings = jobOverviewStrings.details;

/** Shows a job's scheduling settings, metadata, dispatch payload and volumes. */
export function JobDetails({ job }: { readonly job: Job }): JSX.Element {
  const { Periodic: periodic } = job;
  const meta = Object.entries(job.Meta ?? {});
  const prefix = `nomad/jobs/${job.ParentID || job.ID}`;
  const crons = periodic?.Specs?.length ? periodic.Specs : [periodic?.Spec];
  return (
    <>
      <Section title={strings.title}>
        <DescriptionList
          items={[
            [strings.namespace, job.Namespace],
            [strings.priority, job.Priority],
            [strings.pool, job.NodePool],
            [strings.datacenters, job.Datacenters?.join(', ')],
            periodic
              ? [
                  strings.schedule,
                  <>
                    <code>{crons.join(', ')}</code> {periodic.TimeZone}
                  </>,
                ]
              : undefined,
            periodic
              ? [strings.overlap, periodic.ProhibitOverlap ? strings.prohibited : strings.allowed]
              : undefined,
            [strings.variables, <a href={to('variables', { prefix, namespace: job.Namespace })}>{prefix}</a>],
          ]}
        />
      </Section>
      {meta.length > 0 && (
        <Section title={strings.meta}>
          <DescriptionList items={meta} />
        </Section>
      )}
      {job.Payload && (
        <Section title={strings.payload}>
          <pre class="block lines long">{fromBase64(job.Payload)}</pre>
        </Section>
      )}
      <Volumes job={job} />
    </>
  );
}

function Volumes({ job }: { readonly job: Job }): JSX.Element | null {
  const rows = (job.TaskGroups ?? []).flatMap(({ Name: group, Volumes: volumes }) =>
    Object.entries(volumes ?? {}).map(([name, volume]) => ({ group, name, volume })),
  );
  if (rows.length === 0) return null;
  return (
    <Section title={strings.volumes}>
      <Table
        label={strings.volumes}
        rows={rows}
        keyOf={({ group, name }) => `${group} ${name}`}
        href={({ volume }) => to('storage', { find: volume?.Source })}
        columns={[
          { key: 'name', title: strings.volume, cell: ({ name }) => name },
          { key: 'group', title: jobOverviewStrings.group, cell: ({ group }) => group, wide: true },
          { key: 'type', title: strings.type, cell: ({ volume }) => volume?.Type },
          {
            key: 'source',
            title: strings.source,
            cell: ({ volume }) => <span class="long">{volume?.Source}</span>,
          },
          {
            key: 'access',
            title: strings.access,
            cell: ({ volume }) => (volume?.ReadOnly ? strings.readOnly : strings.readWrite),
          },
        ]}
      />
    </Section>
  );
}
