// SPDX-License-Identifier: MPL-2.0
// The node page.

import { type Node, type ResponseOf, routes } from '@serai/api';
import type { JSX } from 'preact';
import { type PageProps, ProblemNotice, pageOf, to, useMay, useTitle } from '../../../app/index.ts';
import {
  Badge,
  CopyButton,
  Facts,
  Loading,
  Meter,
  mebibytesText,
  Notice,
  PageHead,
  Section,
  Tabs,
  Time,
  timeOf,
} from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { nodeState, shortId } from '../../../objects/index.ts';
import { nodeTexts, oneNodeTexts as texts } from '../../../strings/nodes.ts';
import { NodeActions } from './actions.tsx';
import { Allocations } from './allocations.tsx';
import { Attributes } from './attributes.tsx';
import { Events } from './events.tsx';
import { HostUse } from './host-use.tsx';
import { Metadata } from './metadata.tsx';

type Shown = ResponseOf<typeof routes.nodes.get>;
const views = ['allocations', 'attributes', 'meta', 'events'] as const;
type View = (typeof views)[number];

/** The node page: status, resources, allocations, attributes, metadata and events. */
export function Page({ params, query }: PageProps): JSX.Element {
  const { node: id = '', view: named = '' } = params;
  const view = views.find((each) => each === named) ?? 'allocations';
  const { value: node, error, again } = useLive(routes.nodes.get, { params: { id } });
  useTitle(node?.Name ?? shortId(id), nodeTexts.title);
  if (!node)
    return error === undefined ? <Loading lines={10} /> : <ProblemNotice error={error} again={again} whole />;
  return (
    <>
      <Head node={node} />
      {error !== undefined && <ProblemNotice error={error} again={again} />}
      <Trouble node={node} />
      {view === 'allocations' && <Resources node={node} />}
      <Tabs
        label={texts.parts}
        current={view}
        tabs={views.map((key) => ({
          key,
          text: texts.views[key],
          href: pageOf.node(id, key === 'allocations' ? '' : key),
        }))}
      />
      <Part view={view} node={node} query={query} />
    </>
  );
}

function Part({ view, node, query }: { view: View; node: Shown; query: URLSearchParams }): JSX.Element {
  switch (view) {
    case 'allocations':
      return <Allocations node={node} query={query} />;
    case 'attributes':
      return <Attributes attributes={node.Attributes} query={query} />;
    case 'meta':
      return <Metadata node={node} />;
    case 'events':
      return <Events events={node.Events} />;
  }
}

function Head({ node }: { readonly node: Shown }): JSX.Element {
  const { Attributes: attributes } = node;
  const may = useMay(['write on node']);
  const system = [attributes?.['os.name'], attributes?.['os.version'], attributes?.['cpu.arch']]
    .filter(Boolean)
    .join(' ');
  return (
    <>
      <PageHead
        title={node.Name}
        crumbs={[{ text: nodeTexts.title, href: to('clients') }]}
        marks={<Badge {...nodeState(node)} />}
        actions={<NodeActions node={node} refused={may.refused('write on node')} />}
      >
        <code>{shortId(node.ID)}</code> <CopyButton text={node.ID} />
      </PageHead>
      <Facts
        facts={[
          [texts.facts.datacenter, node.Datacenter],
          [texts.facts.pool, node.NodePool],
          [texts.facts.class, node.NodeClass],
          [texts.facts.address, node.HTTPAddr.replace(/:\d+$/, '')],
          [texts.facts.system, system],
          [texts.facts.version, attributes?.['nomad.version'] ?? ''],
        ]}
      />
    </>
  );
}

/** Shows why the node isn't ready, and which detected drivers are unhealthy. */
function Trouble({ node }: { readonly node: Shown }): JSX.Element {
  const broken = Object.entries(node.Drivers ?? {}).filter(
    ([, { Detected, Healthy }]) => Detected && !Healthy,
  );
  return (
    <>
      {node.Status !== 'ready' && node.StatusDescription !== '' && (
        <Notice tone="bad" title={node.StatusDescription} />
      )}
      {broken.map(([name, { HealthDescription, UpdateTime }]) => (
        <Notice key={name} tone="warn" title={`${name} ${texts.broken}`}>
          {HealthDescription}
          <p class="muted">
            <Time at={timeOf(UpdateTime)} />
          </p>
        </Notice>
      ))}
    </>
  );
}

function Resources({ node }: { readonly node: Node | Shown }): JSX.Element {
  const { value } = useLive(routes.nodes.list, {
    query: { allocated: true },
    options: { filter: `ID == ${JSON.stringify(node.ID)}` },
  });
  const used = value?.[0]?.Allocated;
  const [all, kept] = [node.NodeResources, node.ReservedResources];
  const meter = (
    label: string,
    of: { readonly used: number; readonly all: number; readonly text: (amount: number) => string },
  ): JSX.Element => (
    <Meter
      label={label}
      share={of.all > 0 ? of.used / of.all : 0}
      text={texts.ofAll(of.text(of.used), of.text(of.all))}
    />
  );
  return (
    <Section>
      <div class="columns">
        {meter(texts.promisedMemory, {
          used: used?.MemoryMB ?? 0,
          all: (all?.Memory.MemoryMB ?? 0) - (kept?.Memory.MemoryMB ?? 0),
          text: mebibytesText,
        })}
        {meter(texts.promisedCpu, {
          used: used?.CPU ?? 0,
          all: (all?.Cpu.CpuShares ?? 0) - (kept?.Cpu.CpuShares ?? 0),
          text: (mhz) => `${(mhz / 1000).toFixed(1)} GHz`,
        })}
        {meter(texts.promisedDisk, {
          used: used?.DiskMB ?? 0,
          all: (all?.Disk.DiskMB ?? 0) - (kept?.Disk.DiskMB ?? 0),
          text: mebibytesText,
        })}
      </div>
      {node.Status === 'ready' && <HostUse id={node.ID} />}
    </Section>
  );
}
