// SPDX-License-Identifier: MPL-2.0
// The page of a CSI plugin.

import { type CSIInfo, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, type PageProps, to, useTitle } from '../../app/index.ts';
import { Badge, DescriptionList, PageHeader, Section, Table } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { AllocationTable, Loaded, shortId } from '../../objects/index.ts';
import { storageStrings as strings } from '../../strings/storage.ts';

/** The page that shows a CSI plugin's controllers, node plugins and allocations. */
export function Page({ params }: PageProps): JSX.Element {
  const { id = '' } = params;
  useTitle(id, strings.title);
  return (
    <>
      <PageHeader title={id} crumbs={[{ text: strings.title, href: to('storage') }]} />
      <Loaded result={useLive(routes.csi.plugin, { params: { id } })}>
        {(plugin) => (
          <>
            <DescriptionList
              items={[
                [strings.provider, plugin.Provider],
                [strings.version, plugin.Version],
              ]}
            />
            {plugin.ControllerRequired && (
              <Instances
                title={strings.controllers}
                byNode={plugin.Controllers}
                allocs={plugin.Allocations}
              />
            )}
            <Instances title={strings.nodes} byNode={plugin.Nodes} allocs={plugin.Allocations} />
            <Section title={strings.allocations}>
              <AllocationTable
                rows={plugin.Allocations ?? []}
                empty={<p class="muted">{strings.noInstances}</p>}
              />
            </Section>
          </>
        )}
      </Loaded>
    </>
  );
}

function Instances({
  title,
  byNode,
  allocs,
}: {
  readonly title: string;
  readonly byNode: Readonly<Record<string, CSIInfo>> | null;
  /** The plugin's allocations, which have the names of their nodes. */
  readonly allocs: readonly { readonly NodeID: string; readonly NodeName: string }[] | null;
}): JSX.Element {
  return (
    <Section title={title}>
      <Table
        label={title}
        rows={Object.entries(byNode ?? {})}
        keyOf={([node]) => node}
        href={([node]) => linkTo.node(node)}
        columns={[
          {
            key: 'node',
            title: strings.node,
            cell: ([node]) => allocs?.find(({ NodeID }) => NodeID === node)?.NodeName || shortId(node),
          },
          {
            key: 'state',
            title: strings.state,
            cell: ([, { Healthy }]) => (
              <Badge
                plain
                tone={Healthy ? 'good' : 'bad'}
                label={Healthy ? strings.healthy : strings.unhealthy}
              />
            ),
          },
          { key: 'detail', title: strings.detail, cell: ([, { HealthDescription }]) => HealthDescription },
        ]}
        empty={<p class="muted">{strings.noInstances}</p>}
      />
    </Section>
  );
}
