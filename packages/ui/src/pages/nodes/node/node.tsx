// SPDX-License-Identifier: MPL-2.0
// The node page.

import { type Node, type ResponseOf, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, type PageProps, ProblemNotice, to, usePermissions, useTitle } from '../../../app/index.ts';
import {
  Badge,
  CopyButton,
  DescriptionList,
  formatMebibytes,
  LinkButton,
  Loading,
  Meter,
  Notice,
  PageHeader,
  parseTimestamp,
  Section,
  Tabs,
  Time,
} from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { nodeState, shortId } from '../../../objects/index.ts';
import { agentLogStrings, nodeStrings, nodePageStrings as strings } from '../../../strings/nodes.ts';
import { UsageCharts } from '../../../widgets/usage/index.ts';
import { NodeActions } from './actions.tsx';
import { Allocations } from './allocations.tsx';
import { Attributes } from './attributes.tsx';
import { Events } from './events.tsx';
import { Metadata } from './metadata.tsx';

type NodeDetails = ResponseOf<typeof routes.nodes.get>;
const views = ['allocations', 'attributes', 'meta', 'events'] as const;
type View = (typeof views)[number];

/** The node page: status, resources, allocations, attributes, metadata and events. */
export function Page({ params, query }: PageProps): JSX.Element {
  const { node: id = '', view: named = '' } = params;
  const view = views.find((each) => each === named) ?? 'allocations';
  const { value: node, error, retry } = useLive(routes.nodes.get, { params: { id } });
  useTitle(node?.Name ?? shortId(id), nodeStrings.title);
  if (!node)
    return error === undefined ? <Loading lines={10} /> : <ProblemNotice error={error} retry={retry} whole />;
  return (
    <>
      <Head node={node} />
      {error !== undefined && <ProblemNotice error={error} retry={retry} />}
      <HealthNotices node={node} />
      {view === 'allocations' && <Resources node={node} />}
      <Tabs
        label={strings.sections}
        current={view}
        tabs={views.map((key) => ({
          key,
          text: strings.views[key],
          href: linkTo.node(id, key === 'allocations' ? '' : key),
        }))}
      />
      <Part view={view} node={node} query={query} />
    </>
  );
}

function Part({ view, node, query }: { view: View; node: NodeDetails; query: URLSearchParams }): JSX.Element {
  switch (view) {
    case 'allocations':
      return (
        <>
          <UsageCharts of="node" id={node.ID} />
          <Allocations node={node} query={query} />
        </>
      );
    case 'attributes':
      return <Attributes attributes={node.Attributes} query={query} />;
    case 'meta':
      return <Metadata node={node} />;
    case 'events':
      return <Events events={node.Events} />;
  }
}

function Head({ node }: { readonly node: NodeDetails }): JSX.Element {
  const { Attributes: attributes } = node;
  const permissions = usePermissions(['write on node']);
  const system = [attributes?.['os.name'], attributes?.['os.version'], attributes?.['cpu.arch']]
    .filter(Boolean)
    .join(' ');
  return (
    <>
      <PageHeader
        title={node.Name}
        crumbs={[{ text: nodeStrings.title, href: to('clients') }]}
        marks={<Badge {...nodeState(node)} />}
        actions={
          <>
            <LinkButton icon="logs" href={to('servers/logs', { agent: `node:${node.ID}` })}>
              {agentLogStrings.title}
            </LinkButton>
            <NodeActions
              key={node.ID}
              node={node}
              disabledReason={permissions.deniedReason('write on node')}
            />
          </>
        }
      >
        <code>{shortId(node.ID)}</code> <CopyButton text={node.ID} />
      </PageHeader>
      <DescriptionList
        items={[
          [strings.details.datacenter, node.Datacenter],
          [strings.details.pool, node.NodePool],
          [strings.details.class, node.NodeClass],
          [strings.details.address, node.HTTPAddr.replace(/:\d+$/, '')],
          [strings.details.volumes, Object.keys(node.HostVolumes ?? {}).join(', ')],
          [strings.details.plugins, Object.keys(node.CSINodePlugins ?? {}).join(', ')],
          [strings.details.system, system],
          [
            strings.details.version,
            attributes?.['serai.version'] ?? `Nomad ${attributes?.['nomad.version'] ?? ''}`,
          ],
        ]}
      />
    </>
  );
}

/** Shows why the node isn't ready, and which detected drivers are unhealthy. */
function HealthNotices({ node }: { readonly node: NodeDetails }): JSX.Element {
  const broken = Object.entries(node.Drivers ?? {}).filter(
    ([, { Detected, Healthy }]) => Detected && !Healthy,
  );
  return (
    <>
      {node.Status !== 'ready' && node.StatusDescription !== '' && (
        <Notice tone="bad" title={node.StatusDescription} />
      )}
      {broken.map(([name, { HealthDescription, UpdateTime }]) => (
        <Notice key={name} tone="warn" title={`${name} ${strings.unhealthy}`}>
          {HealthDescription}
          <p class="muted">
            <Time at={parseTimestamp(UpdateTime)} />
          </p>
        </Notice>
      ))}
    </>
  );
}

function Resources({ node }: { readonly node: Node | NodeDetails }): JSX.Element {
  const { value } = useLive(routes.nodes.list, {
    query: { allocated: true },
    options: { filter: `ID == ${JSON.stringify(node.ID)}` },
  });
  const used = value?.[0]?.Allocated;
  const all = node.NodeResources;
  const kept = node.ReservedResources;
  const meter = (
    label: string,
    of: { readonly used: number; readonly all: number; readonly text: (amount: number) => string },
  ): JSX.Element => (
    <Meter
      label={label}
      share={of.all > 0 ? of.used / of.all : 0}
      text={strings.allocatedOf(of.text(of.used), of.text(of.all))}
    />
  );
  return (
    <Section>
      <div class="columns">
        {meter(strings.allocatedMemory, {
          used: used?.MemoryMB ?? 0,
          all: (all?.Memory.MemoryMB ?? 0) - (kept?.Memory.MemoryMB ?? 0),
          text: formatMebibytes,
        })}
        {meter(strings.allocatedCpu, {
          used: used?.CPU ?? 0,
          all: (all?.Cpu.CpuShares ?? 0) - (kept?.Cpu.CpuShares ?? 0),
          text: (mhz) => `${(mhz / 1000).toFixed(1)} GHz`,
        })}
        {meter(strings.allocatedDisk, {
          used: used?.DiskMB ?? 0,
          all: (all?.Disk.DiskMB ?? 0) - (kept?.Disk.DiskMB ?? 0),
          text: formatMebibytes,
        })}
      </div>
    </Section>
  );
}
