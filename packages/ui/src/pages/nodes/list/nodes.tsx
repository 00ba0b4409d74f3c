// SPDX-License-Identifier: MPL-2.0
// The nodes page.

import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { type PageProps, ProblemNotice, setQuery, to, usePermissions, useTitle } from '../../../app/index.ts';
import {
  EmptyState,
  formatCount,
  formatPercent,
  LinkButton,
  Loading,
  PageHeader,
  SearchField,
  SegmentedControl,
  Select,
  StackedBar,
} from '../../../design/index.ts';
import { nodeStrings as strings } from '../../../strings/nodes.ts';
import { stateStrings } from '../../../strings/objects.ts';
import { nodeStateTones } from '../map/draw.ts';
import { NodeMapCanvas } from '../map/node-map-canvas.tsx';
import {
  allocatedShare,
  groupNodes,
  type MapGrouping,
  type MapResource,
  type MapState,
  type NodeSet,
} from '../map/node-set.ts';
import { useNodeSet } from '../map/use-node-set.ts';
import { NodeList } from './node-list.tsx';

const options = <K extends string>(names: Readonly<Record<K, string>>): { value: K; text: string }[] =>
  (Object.keys(names) as K[]).map((value) => ({ value, text: names[value] }));

/** The page that shows all nodes, as a utilization map or as a list. */
export function Page({ query }: PageProps): JSX.Element {
  useTitle(strings.title);
  const { nodes, error } = useNodeSet();
  const permissions = usePermissions(['management']);
  const isList = query.get('view') === 'list';
  return (
    <>
      <PageHeader
        title={strings.title}
        actions={
          permissions.deniedReason('management') === undefined && (
            <LinkButton icon="plus" href={to('machines/join')}>
              {strings.join}
            </LinkButton>
          )
        }
      />
      {error !== undefined && <ProblemNotice error={error} whole={nodes === undefined} />}
      {nodes === undefined && error === undefined && <Loading lines={8} />}
      {nodes?.size === 0 && <EmptyState title={strings.none}>{strings.noneHint}</EmptyState>}
      {nodes !== undefined && nodes.size > 0 && (
        <>
          <States nodes={nodes} query={query} />
          {isList ? <NodeList query={query} /> : <ClusterMap nodes={nodes} query={query} />}
        </>
      )}
    </>
  );
}

const states: readonly MapState[] = [
  'ready',
  'draining',
  'ineligible',
  'initializing',
  'disconnected',
  'down',
];

function countOf(nodes: NodeSet, state: MapState): number {
  let count = 0;
  for (const node of nodes.values()) if (node.state === state) count += 1;
  return count;
}

function States({ nodes, query }: { readonly nodes: NodeSet; readonly query: URLSearchParams }): JSX.Element {
  const view = query.get('view') === 'list' ? 'list' : 'map';
  return (
    <div class="node-states">
      <StackedBar
        label={strings.title}
        parts={states.map((state) => ({
          tone: nodeStateTones[state],
          label: stateStrings.nodes[state],
          count: countOf(nodes, state),
          href: to('clients', { view: 'list', state }),
        }))}
      />
      <SegmentedControl
        label={strings.view}
        value={view}
        options={options(strings.views)}
        onChange={(next) => setQuery({ view: next === 'map' ? '' : next })}
      />
    </div>
  );
}

function ClusterMap({
  nodes,
  query,
}: {
  readonly nodes: NodeSet;
  readonly query: URLSearchParams;
}): JSX.Element {
  const by = oneOf(strings.groups, query.get('by'), 'datacenter') as MapGrouping;
  const measure = oneOf(strings.resources, query.get('fill'), 'memory') as MapResource;
  const name = query.get('name') ?? '';
  const groups = useMemo(() => {
    const wanted = name.toLowerCase();
    const shown = [...nodes.values()].filter((node) => node.name.toLowerCase().includes(wanted));
    return groupNodes(shown, by);
  }, [nodes, by, name]);
  const summary = states
    .map((state) => `${formatCount(countOf(nodes, state))} ${stateStrings.nodes[state]}`)
    .join(', ');
  return (
    <>
      <div class="filters">
        <SearchField label={strings.find} value={name} onChange={(text) => setQuery({ name: text })} />
        <Select
          label={strings.group}
          bare
          value={by}
          options={options(strings.groups)}
          onChange={(next) => setQuery({ by: next })}
        />
        <SegmentedControl
          label={strings.resource}
          value={measure}
          options={options(strings.resources)}
          onChange={(next) => setQuery({ fill: next })}
        />
        <span class="muted">
          {strings.allocated(
            strings.resources[measure],
            formatPercent(allocatedShare(nodes.values(), measure)),
          )}
        </span>
      </div>
      {groups.length === 0 ? (
        <EmptyState title={strings.noMatch} />
      ) : (
        <NodeMapCanvas groups={groups} measure={measure} label={strings.mapLabel(nodes.size, summary)} />
      )}
    </>
  );
}

function oneOf(names: object, value: string | null, usual: string): string {
  return value !== null && Object.hasOwn(names, value) ? value : usual;
}
