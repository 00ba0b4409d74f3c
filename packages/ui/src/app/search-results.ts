// SPDX-License-Identifier: MPL-2.0
// Converts search API matches into results that link to pages. Pure.

import type { FuzzyMatch } from '@serai/api';
import type { PageEntry } from './page.ts';

/** One result of the web UI's global search, such as a job, node or page. */
export interface SearchResult {
  readonly kind: string;
  readonly title: string;
  /** Where the object belongs, such as its namespace and job. */
  readonly scope: string;
  readonly target: SearchTarget | undefined;
}

/** The page or object that a search result links to. */
export type SearchTarget =
  | { readonly kind: 'page'; readonly path: string; readonly query?: Readonly<Record<string, string>> }
  | { readonly kind: 'job'; readonly ID: string; readonly Namespace: string }
  | { readonly kind: 'node' | 'alloc' | 'eval' | 'deployment'; readonly id: string };

const order = [
  'pages',
  'jobs',
  'nodes',
  'services',
  'vars',
  'namespaces',
  'groups',
  'tasks',
  'images',
  'allocs',
];
const rankOf = ({ kind }: SearchResult): number =>
  order.includes(kind) ? order.indexOf(kind) : order.length;

/**
 * Sorts the results of the web UI's global search by kind. Allocations come late, because there are many and they are
 * named after their job. Equal results, such as one variable path in two namespaces, are listed once.
 */
export const sortResults = (results: readonly SearchResult[]): SearchResult[] =>
  [...new Map(results.map((result) => [JSON.stringify(result), result])).values()].sort(
    (a, b) => rankOf(a) - rankOf(b),
  );

/** Whether the text looks like a UUID or its prefix, as printed in logs and by the CLI. */
export const looksLikeId = (text: string): boolean => /^[0-9a-f]{4,8}(-[0-9a-f-]*)?$/i.test(text);
/** Whether the text looks like a full or partial IPv4 or IPv6 address. */
export const looksLikeIpAddress = (text: string): boolean =>
  /^\d{1,3}(\.\d{1,3}){1,3}(:\d+)?$/.test(text) || /^[0-9a-f]*:[0-9a-f:]+$/i.test(text);

/** Returns the pages in the web UI's navigation menu whose title contains the text, as results of the global search. */
export function findPages(pages: readonly PageEntry[], text: string): SearchResult[] {
  const wanted = text.toLowerCase();
  return pages
    .filter(({ menu, title }) => menu !== undefined && title.toLowerCase().includes(wanted))
    .map(({ title, path }) => ({ kind: 'pages', title, scope: '', target: { kind: 'page', path } }));
}

/**
 * Converts a match of Nomad's fuzzy search API into a result of the web UI's global search. Nomad's scope lists the
 * namespace, job, group and task; for a node it is the ID.
 */
export function fromFuzzyMatch(kind: string, { ID, Scope }: FuzzyMatch): SearchResult {
  const [first = '', second = ''] = Scope ?? [];
  const scope = (Scope ?? []).join(' / ');
  switch (kind) {
    case 'jobs':
      return { kind, title: ID, scope: first, target: { kind: 'job', ID: second || ID, Namespace: first } };
    case 'allocs':
      return { kind, title: ID, scope: first, target: second ? { kind: 'alloc', id: second } : undefined };
    case 'nodes':
      return { kind, title: ID, scope: '', target: { kind: 'node', id: first } };
    // The match does not name the variable's namespace, so it leads to the list, which does.
    case 'vars':
      return {
        kind,
        title: ID,
        scope: '',
        target: { kind: 'page', path: 'variables', query: { prefix: ID } },
      };
    case 'namespaces':
      return { kind, title: ID, scope: '', target: { kind: 'page', path: 'jobs', query: { namespace: ID } } };
    case 'node_pools':
      return { kind, title: ID, scope: '', target: { kind: 'page', path: 'tenancy/node-pools' } };
    case 'groups':
    case 'tasks':
    case 'images':
    case 'commands':
    case 'classes':
    case 'services':
      return {
        kind,
        title: ID,
        scope: (Scope ?? []).filter((each) => each !== '').join(' / '),
        target: second ? { kind: 'job', ID: second, Namespace: first } : undefined,
      };
    default:
      return { kind, title: ID, scope, target: undefined };
  }
}

/** Converts an ID from Nomad's prefix search API into a result of the web UI's global search. */
export function fromPrefixMatch(kind: string, id: string): SearchResult {
  const places: Readonly<Record<string, SearchTarget>> = {
    allocs: { kind: 'alloc', id },
    nodes: { kind: 'node', id },
    evals: { kind: 'eval', id },
    deployment: { kind: 'deployment', id },
  };
  return { kind, title: id, scope: '', target: places[kind] };
}
