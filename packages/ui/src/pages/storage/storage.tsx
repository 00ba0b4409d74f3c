// SPDX-License-Identifier: MPL-2.0
// The storage page.

import { type CSIPluginListStub, type CSIVolListStub, type HostVolumeStub, routes } from '@serai/api';
import type { JSX } from 'preact';
import {
  encodePathSegment,
  IfPermitted,
  linkTo,
  type PageProps,
  setQuery,
  to,
  usePermissions,
} from '../../app/index.ts';
import { type Column, formatBytes, PageHeader, SearchField, Section, Table } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { Loaded, shortId } from '../../objects/index.ts';
import { storageStrings as strings } from '../../strings/storage.ts';
import { CsiVolumeBadge, HostVolumeBadge, PluginHealth } from './badges.tsx';

const hostColumns: readonly Column<HostVolumeStub>[] = [
  { key: 'name', title: strings.name, cell: ({ Name }) => Name },
  { key: 'state', title: strings.state, cell: ({ State }) => <HostVolumeBadge state={State} /> },
  {
    key: 'node',
    title: strings.node,
    cell: ({ NodeID }) => <a href={linkTo.node(NodeID)}>{shortId(NodeID)}</a>,
  },
  { key: 'plugin', title: strings.plugin, cell: ({ PluginID }) => PluginID, wide: true },
  {
    key: 'capacity',
    title: strings.capacity,
    cell: ({ CapacityBytes }) => CapacityBytes > 0 && formatBytes(CapacityBytes),
    end: true,
    wide: true,
  },
];

const csiColumns: readonly Column<CSIVolListStub>[] = [
  { key: 'id', title: strings.id, cell: ({ ID }) => ID },
  {
    key: 'state',
    title: strings.state,
    cell: ({ Schedulable }) => <CsiVolumeBadge isSchedulable={Schedulable} />,
  },
  { key: 'name', title: strings.name, cell: ({ Name }) => Name, wide: true },
  { key: 'plugin', title: strings.plugin, cell: ({ PluginID }) => PluginID, wide: true },
  {
    key: 'claims',
    title: strings.claims,
    cell: ({ CurrentWriters, CurrentReaders }) => strings.users(CurrentWriters, CurrentReaders),
  },
];

const pluginColumns: readonly Column<CSIPluginListStub>[] = [
  { key: 'id', title: strings.id, cell: ({ ID }) => ID },
  { key: 'provider', title: strings.provider, cell: ({ Provider }) => Provider, wide: true },
  {
    key: 'controllers',
    title: strings.controllers,
    cell: (row) =>
      row.ControllerRequired && (
        <PluginHealth healthy={row.ControllersHealthy} expected={row.ControllersExpected} />
      ),
  },
  {
    key: 'nodes',
    title: strings.nodes,
    cell: (row) => <PluginHealth healthy={row.NodesHealthy} expected={row.NodesExpected} />,
  },
];

interface Filter {
  readonly matches: (...names: readonly string[]) => boolean;
  readonly empty: (text: string) => JSX.Element;
}

/** The page that lists host volumes, CSI volumes and CSI plugins. */
export function Page({ query }: PageProps): JSX.Element {
  const find = query.get('find') ?? '';
  const filter: Filter = {
    matches: (...names) => names.some((name) => name.toLowerCase().includes(find.toLowerCase())),
    empty: (text) => <p class="muted">{find === '' ? text : strings.noMatch}</p>,
  };
  return (
    <>
      <PageHeader title={strings.title} />
      <div class="filters">
        <SearchField label={strings.find} value={find} onChange={(text) => setQuery({ find: text })} />
      </div>
      <Volumes type="host" columns={hostColumns} filter={filter} />
      <Volumes type="csi" columns={csiColumns} filter={filter} />
      <IfPermitted anyOf={['list on plugin']}>
        <Plugins filter={filter} />
      </IfPermitted>
      <IfPermitted anyOf={['read on node']}>
        <ConfiguredVolumes filter={filter} />
      </IfPermitted>
    </>
  );
}

function Volumes<T extends HostVolumeStub | CSIVolListStub>({
  type,
  columns,
  filter,
}: {
  readonly type: 'host' | 'csi';
  readonly columns: readonly Column<T>[];
  readonly filter: Filter;
}): JSX.Element {
  const result = useLive(routes.volumes.list, { query: { type }, options: { namespace: '*' } });
  // Without the permission, the list is empty rather than denied.
  const permission = `${type === 'host' ? 'host-volume-read' : 'csi-list-volume'} on any namespace`;
  const denied = usePermissions([permission]).deniedReason(permission);
  return (
    <Section title={strings[type]}>
      <Loaded result={result}>
        {(rows) => (
          <Table
            label={strings[type]}
            columns={columns}
            rows={((rows ?? []) as readonly T[]).filter(({ ID, Name }) => filter.matches(ID, Name))}
            keyOf={({ Namespace, ID }) => `${Namespace} ${ID}`}
            href={(volume) => linkTo.volume(type, volume)}
            namespaceOf={({ Namespace }) => Namespace}
            empty={filter.empty(denied ?? (type === 'host' ? strings.noHost : strings.noCsi))}
          />
        )}
      </Loaded>
    </Section>
  );
}

function Plugins({ filter }: { readonly filter: Filter }): JSX.Element {
  return (
    <Section title={strings.plugins}>
      <Loaded result={useLive(routes.csi.plugins, { query: { type: 'csi' } })}>
        {(rows) => (
          <Table
            label={strings.plugins}
            columns={pluginColumns}
            rows={(rows ?? []).filter(({ ID }) => filter.matches(ID))}
            keyOf={({ ID }) => ID}
            href={({ ID }) => to(`storage/plugins/${encodePathSegment(ID)}`)}
            empty={filter.empty(strings.noPlugins)}
          />
        )}
      </Loaded>
    </Section>
  );
}

function ConfiguredVolumes({ filter }: { readonly filter: Filter }): JSX.Element {
  return (
    <Section title={strings.fixed}>
      <Loaded result={useLive(routes.nodes.list, {})}>
        {(nodes) => (
          <Table
            label={strings.fixed}
            rows={(nodes ?? []).flatMap((node) =>
              Object.entries(node.HostVolumes ?? {})
                // Dynamic volumes have an ID.
                .filter(([name, volume]) => !volume?.ID && filter.matches(name))
                .map(([name, volume]) => ({ node, name, path: volume?.Path })),
            )}
            keyOf={({ node, name }) => `${node.ID} ${name}`}
            columns={[
              { key: 'name', title: strings.name, cell: ({ name }) => name },
              {
                key: 'node',
                title: strings.node,
                cell: ({ node }) => <a href={linkTo.node(node.ID)}>{node.Name}</a>,
              },
              { key: 'path', title: strings.path, cell: ({ path }) => <code class="long">{path}</code> },
            ]}
            empty={filter.empty(strings.noFixed)}
          />
        )}
      </Loaded>
    </Section>
  );
}
