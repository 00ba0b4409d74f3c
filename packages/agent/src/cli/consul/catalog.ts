// SPDX-License-Identifier: MPL-2.0
// `consul catalog …`

import { list, map, opt, ptr, str, struct } from '@serai/api';
import type { FlagSpecs } from '../flags.ts';
import { consulCommand } from './api.ts';
import { columns } from './format.ts';

const CatalogNode = struct('CatalogNode', {
  ID: str,
  Node: str,
  Address: str,
  Datacenter: str,
  TaggedAddresses: opt(map(str)),
  Meta: opt(map(str)),
  NodeMeta: opt(map(str)),
});

const nodeMeta = {
  'node-meta': { kind: 'list', hint: 'key=value', help: 'Only nodes that have this metadata.' },
} satisfies FlagSpecs;
/** Characters of an ID that lists show. */
const shortId = 8;

const mapText = (map: Readonly<Record<string, string>> | null | undefined): string =>
  Object.entries(map ?? {})
    .map(([key, value]) => `${key}=${value}`)
    .sort()
    .join(', ');

/** The `serai consul catalog datacenters` command. */
export const datacenters = consulCommand({
  usage: 'catalog datacenters',
  help: 'Lists the datacenters, the nearest first.',
  run: async ({ api, print }) => {
    print(((await api.read(list(str), 'catalog/datacenters')) ?? []).join('\n'));
    return 0;
  },
});

/** The `serai consul catalog nodes` command. */
export const nodes = consulCommand({
  usage: 'catalog nodes [options]',
  help: 'Lists the nodes of a datacenter.',
  flags: {
    ...nodeMeta,
    detailed: { kind: 'bool', help: 'Show full IDs, all addresses and metadata.' },
    filter: { kind: 'text', hint: 'expression', help: 'Only what this filter expression matches.' },
    near: {
      kind: 'text',
      hint: 'node',
      help: 'Sort by the distance from this node; _agent: from the agent’s own.',
    },
    service: { kind: 'text', hint: 'name', help: 'Only nodes with an instance of this service.' },
  },
  run: async ({ api, flags, print, context }) => {
    const service = flags.text('service');
    const path = service === '' ? 'catalog/nodes' : `catalog/service/${encodeURIComponent(service)}`;
    const query = {
      'node-meta': flags.list('node-meta'),
      filter: flags.text('filter'),
      near: flags.text('near'),
    };
    const found = (await api.read(list(CatalogNode), path, { query })) ?? [];
    const unique = [...new Map(found.map((node) => [node.Node, node])).values()];
    if (unique.length === 0) {
      context.ui.error('No nodes match the given query - try expanding your search');
      return 0;
    }
    const detailed = flags.bool('detailed');
    const rows = unique.map((node) => [
      node.Node,
      detailed ? node.ID : node.ID.slice(0, shortId),
      node.Address,
      node.Datacenter,
      ...(detailed ? [mapText(node.TaggedAddresses), mapText(node.Meta ?? node.NodeMeta)] : []),
    ]);
    const head = ['Node', 'ID', 'Address', 'DC', ...(detailed ? ['TaggedAddresses', 'Meta'] : [])];
    print(columns([head, ...rows]));
    return 0;
  },
});

/** Between names and tags. */
const wide = 6;

/** The `serai consul catalog services` command. */
export const services = consulCommand({
  usage: 'catalog services [options]',
  help: 'Lists the services of a datacenter, or of one node.',
  flags: {
    ...nodeMeta,
    node: { kind: 'text', hint: 'name', help: 'Only those of this node.' },
    tags: { kind: 'bool', help: 'Also print the tags.' },
  },
  run: async ({ api, flags, print, context }) => {
    const node = flags.text('node');
    const found = new Map<string, readonly string[]>();
    if (node === '') {
      const query = { 'node-meta': flags.list('node-meta') };
      const all = (await api.read(map(list(str)), 'catalog/services', { query })) ?? {};
      for (const [name, tags] of Object.entries(all)) found.set(name, tags ?? []);
    } else {
      const OnNode = struct('OnNode', {
        Services: map(struct('Services', { Service: str, Tags: list(str) })),
      });
      const all = await api.read(ptr(OnNode), `catalog/node/${encodeURIComponent(node)}`);
      for (const { Service, Tags } of Object.values(all?.Services ?? {}))
        found.set(Service, [...new Set([...(found.get(Service) ?? []), ...(Tags ?? [])])]);
    }
    const names = [...found.keys()].sort();
    if (names.length === 0) {
      context.ui.error('No services match the given query - try expanding your search');
      return 0;
    }
    const rows = names.map((name) => [name, [...(found.get(name) ?? [])].sort().join(',')]);
    print(flags.bool('tags') ? columns(rows, wide) : names.join('\n'));
    return 0;
  },
});
