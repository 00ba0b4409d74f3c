// SPDX-License-Identifier: MPL-2.0
// The nodes page.

import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { type PageProps, ProblemNotice, setQuery, to, useMay, useTitle } from '../../../app/index.ts';
import {
  countText,
  Empty,
  Field,
  LinkButton,
  Loading,
  PageHead,
  PartsBar,
  percentText,
  Segments,
  Select,
} from '../../../design/index.ts';
import { nodeTexts as texts } from '../../../strings/nodes.ts';
import { stateTexts } from '../../../strings/objects.ts';
import { toneOf } from '../map/draw.ts';
import {
  type Grouping,
  grouped,
  type MapState,
  type Measure,
  type NodeSet,
  shareOf,
} from '../map/node-set.ts';
import { Picture } from '../map/picture.tsx';
import { useNodeSet } from '../map/use-node-set.ts';
import { NodeList } from './node-list.tsx';

const options = <K extends string>(names: Readonly<Record<K, string>>): { value: K; text: string }[] =>
  (Object.keys(names) as K[]).map((value) => ({ value, text: names[value] }));

/** The page that shows all nodes, as a utilization map or as a list. */
export function Page({ query }: PageProps): JSX.Element {
  useTitle(texts.title);
  const { nodes, error } = useNodeSet();
  const may = useMay(['management']);
  const isList = query.get('view') === 'list';
  return (
    <>
      <PageHead
        title={texts.title}
        actions={
          may.refused('management') === undefined && (
            <LinkButton icon="plus" href={to('machines/join')}>
              {texts.join}
            </LinkButton>
          )
        }
      />
      {error !== undefined && <ProblemNotice error={error} whole={nodes === undefined} />}
      {nodes === undefined && error === undefined && <Loading lines={8} />}
      {nodes?.size === 0 && <Empty title={texts.none}>{texts.noneHint}</Empty>}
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
      <PartsBar
        label={texts.title}
        parts={states.map((state) => ({
          tone: toneOf[state],
          word: stateTexts.nodes[state],
          count: countOf(nodes, state),
          href: to('clients', { view: 'list', state }),
        }))}
      />
      <Segments
        label={texts.view}
        value={view}
        options={options(texts.views)}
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
  const by = oneOf(texts.groups, query.get('by'), 'datacenter') as Grouping;
  const measure = oneOf(texts.measures, query.get('fill'), 'memory') as Measure;
  const name = query.get('name') ?? '';
  const groups = useMemo(() => {
    const wanted = name.toLowerCase();
    const shown = [...nodes.values()].filter((node) => node.name.toLowerCase().includes(wanted));
    return grouped(shown, by);
  }, [nodes, by, name]);
  const said = states
    .map((state) => `${countText(countOf(nodes, state))} ${stateTexts.nodes[state]}`)
    .join(', ');
  return (
    <>
      <div class="filters">
        <Field
          bare
          type="search"
          label={texts.find}
          placeholder={texts.find}
          value={name}
          onChange={(text) => setQuery({ name: text })}
        />
        <Select
          label={texts.group}
          bare
          value={by}
          options={options(texts.groups)}
          onChange={(next) => setQuery({ by: next })}
        />
        <Segments
          label={texts.measure}
          value={measure}
          options={options(texts.measures)}
          onChange={(next) => setQuery({ fill: next })}
        />
        <span class="muted">
          {texts.promised(texts.measures[measure], percentText(shareOf(nodes.values(), measure)))}
        </span>
      </div>
      {groups.length === 0 ? (
        <Empty title={texts.noMatch} />
      ) : (
        <Picture groups={groups} measure={measure} label={texts.picture(nodes.size, said)} />
      )}
    </>
  );
}

function oneOf(names: object, value: string | null, usual: string): string {
  return value !== null && Object.hasOwn(names, value) ? value : usual;
}
