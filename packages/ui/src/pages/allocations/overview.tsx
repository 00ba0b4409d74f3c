// SPDX-License-Identifier: MPL-2.0
// The Overview tab of an allocation.

import type { Allocation } from '@serai/api';
import type { JSX } from 'preact';
import { type PageProps, pageOf } from '../../app/index.ts';
import { type Column, type Fact, Facts, nanosecondsOf, Section, Table, Time } from '../../design/index.ts';
import { allocationPageTexts as texts } from '../../strings/allocations.ts';
import { LastLines } from '../../widgets/logs/index.ts';
import { Checks } from './checks.tsx';
import { Events } from './events.tsx';
import { AllocationFrame } from './frame.tsx';
import { Tasks } from './tasks.tsx';

/** The allocation page: tasks, resource usage, health checks, ports and events. */
export function Page({ params }: PageProps): JSX.Element {
  return (
    <AllocationFrame id={params['id'] ?? ''} view="overview">
      {(alloc) => (
        <>
          <Tasks alloc={alloc} />
          {alloc.ClientStatus === 'failed' && (
            <LastLines job={alloc.JobID} namespace={alloc.Namespace} allocation={alloc.ID} />
          )}
          <Checks alloc={alloc} />
          <Ports alloc={alloc} />
          <Section title={texts.events}>
            <Events alloc={alloc} />
          </Section>
          <Section card>
            <Facts facts={factsOf(alloc)} />
          </Section>
        </>
      )}
    </AllocationFrame>
  );
}

function factsOf(alloc: Allocation): Fact[] {
  const other = (id: string): JSX.Element | undefined =>
    id === '' ? undefined : <a href={pageOf.allocation(id)}>{id.slice(0, 8)}</a>;
  return [
    [texts.job, <a href={pageOf.job({ ID: alloc.JobID, Namespace: alloc.Namespace })}>{alloc.JobID}</a>],
    [texts.group, alloc.TaskGroup],
    [texts.namespace, alloc.Namespace],
    [texts.node, <a href={pageOf.node(alloc.NodeID)}>{alloc.NodeName || alloc.NodeID.slice(0, 8)}</a>],
    [texts.version, alloc.Job ? String(alloc.Job.Version) : undefined],
    [texts.created, <Time at={nanosecondsOf(alloc.CreateTime)} />],
    [texts.changed, <Time at={nanosecondsOf(alloc.ModifyTime)} />],
    [texts.evaluation, <a href={pageOf.evaluation(alloc.EvalID)}>{alloc.EvalID.slice(0, 8)}</a>],
    [texts.previous, other(alloc.PreviousAllocation)],
    [texts.next, other(alloc.NextAllocation)],
    [texts.preempted, other(alloc.PreemptedByAllocation)],
  ];
}

interface Port {
  readonly label: string;
  readonly host: string;
  readonly value: number;
  readonly to: number;
}

/** Formats host and port, with brackets around an IPv6 address. */
const addressOf = ({ host, value }: Port): string => `${host.includes(':') ? `[${host}]` : host}:${value}`;

/** Links to a port over plain HTTP, because the allocation doesn't record whether it uses TLS. */
const linkOf = (port: Port): string => ['http:', '', addressOf(port), ''].join('/');

const portColumns: readonly Column<Port>[] = [
  { key: 'label', title: texts.port.label, cell: ({ label }) => label },
  {
    key: 'address',
    title: texts.port.address,
    cell: (port) => (
      <a href={linkOf(port)} target="_blank" rel="noreferrer">
        {addressOf(port)}
      </a>
    ),
  },
  { key: 'to', title: texts.port.to, cell: ({ to }) => (to > 0 ? to : ''), wide: true },
];

function Ports({ alloc }: { readonly alloc: Allocation }): JSX.Element | null {
  const ports = (alloc.AllocatedResources?.Shared.Ports ?? []).map(({ Label, HostIP, Value, To }) => ({
    label: Label,
    host: HostIP,
    value: Value,
    to: To,
  }));
  if (ports.length === 0) return null;
  return (
    <Section title={texts.ports}>
      <Table label={texts.ports} columns={portColumns} rows={ports} keyOf={({ label }) => label} />
    </Section>
  );
}
