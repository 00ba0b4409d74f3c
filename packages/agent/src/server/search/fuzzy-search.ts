// SPDX-License-Identifier: MPL-2.0
// Fuzzy search: substring matches on object names and on a job's groups, tasks, services, images, commands and classes.

import type { FuzzyMatch, Job, Task } from '@serai/api';
import type { StateReader } from '#state';
import { prefixMatches } from './prefix-search.ts';
import type { SearchContext } from './search-contexts.ts';
import type { SearchFilter } from './visibility.ts';

/** Maximum number of rows per context that a fuzzy search scans. Beyond it the result is marked as truncated. */
const maxFuzzyRows = 20_000;

/** The configured size limits of a fuzzy search. */
interface FuzzyLimits {
  /** Maximum number of matching objects per context. */
  readonly limitQuery: number;
  /** Maximum number of results per context. */
  readonly limitResults: number;
}

/** Fuzzy search matches and truncation flags, by kind of object (search context). */
export interface FuzzyResults {
  readonly matches: Readonly<Record<string, readonly FuzzyMatch[]>>;
  readonly truncations: Readonly<Record<string, boolean>>;
}

/** The text, contexts and scope of a fuzzy search. */
interface FuzzyQuery {
  readonly contexts: readonly SearchContext[];
  readonly text: string;
  /** `*` for all */
  readonly namespace: string;
  readonly visible: SearchFilter;
}

/** Finds the objects whose names contain the query text, ordered by relevance. */
export function fuzzySearch(state: StateReader, query: FuzzyQuery, limits: FuzzyLimits): FuzzyResults {
  const found = new Findings(limits);
  for (const context of query.contexts) {
    if (context === 'jobs') searchJobs(state, query, found);
    else if (named.has(context)) searchNames(state, context, { query, found });
    else searchIds(state, context, { query, found });
  }
  return found.results();
}

/** The contexts that are searched by name. The others are searched by ID prefix. */
const named: ReadonlySet<SearchContext> = new Set(['allocs', 'nodes', 'node_pools', 'namespaces', 'quotas']);

interface Scored {
  readonly match: FuzzyMatch;
  /** Position of the search text in the name. */
  readonly at: number;
}

class Findings {
  readonly #limits: FuzzyLimits;
  readonly #byContext = new Map<string, Scored[]>();
  readonly #truncated = new Map<string, boolean>();

  constructor(limits: FuzzyLimits) {
    this.#limits = limits;
  }

  /** Maximum number of matching objects per search context. */
  get limitQuery(): number {
    return this.#limits.limitQuery;
  }

  add(context: string, match: FuzzyMatch, at: number): void {
    const known = this.#byContext.get(context);
    if (known) known.push({ match, at });
    else this.#byContext.set(context, [{ match, at }]);
  }

  mark(context: string, truncated: boolean): void {
    this.#truncated.set(context, truncated || (this.#truncated.get(context) ?? false));
  }

  results(): FuzzyResults {
    const matches: Record<string, readonly FuzzyMatch[]> = {};
    for (const [context, scored] of this.#byContext) {
      if (scored.length > this.#limits.limitResults) this.mark(context, true);
      scored.sort(byRelevance);
      matches[context] = scored.slice(0, this.#limits.limitResults).map(({ match }) => match);
    }
    for (const context of this.#byContext.keys()) this.mark(context, false);
    return { matches, truncations: Object.fromEntries(this.#truncated) };
  }
}

/** Names that start with the text come first, then shorter ones. */
function byRelevance(a: Scored, b: Scored): number {
  if (a.at !== b.at) return a.at - b.at;
  if (a.match.ID.length !== b.match.ID.length) return a.match.ID.length - b.match.ID.length;
  return a.match.ID < b.match.ID ? -1 : 1;
}

interface In {
  readonly query: FuzzyQuery;
  readonly found: Findings;
}

function searchNames(state: StateReader, context: SearchContext, { query, found }: In): void {
  const text = query.text.toLowerCase();
  let rows = 0;
  let objects = 0;
  for (const { name, scope, namespace } of namesOf(state, context, query.visible)) {
    if (!query.visible(context, namespace === undefined ? { id: name } : { id: name, namespace })) continue;
    rows += 1;
    const at = rows > maxFuzzyRows ? -1 : name.toLowerCase().indexOf(text);
    if (at >= 0) objects += 1;
    if (rows > maxFuzzyRows || objects > found.limitQuery) {
      found.mark(context, true);
      return;
    }
    if (at >= 0) found.add(context, scope === undefined ? { ID: name } : { ID: name, Scope: scope }, at);
  }
  found.mark(context, false);
}

interface Named {
  readonly name: string;
  readonly scope?: readonly string[];
  readonly namespace?: string;
}

function* namesOf(
  state: StateReader,
  context: SearchContext,
  visible: FuzzyQuery['visible'],
): Generator<Named> {
  switch (context) {
    case 'allocs':
      for (const alloc of state.allocOutlinesByPrefix('')) {
        const { ID: id, Namespace: namespace } = alloc;
        // Reading the name of a packed allocation is the expensive part.
        if (visible(context, { id, namespace }))
          yield { name: alloc.Name, scope: [namespace, id], namespace };
      }
      return;
    case 'nodes':
      for (const node of state.nodes()) yield { name: node.Name, scope: [node.ID] };
      return;
    case 'node_pools':
      for (const pool of state.nodePools()) yield { name: pool.Name };
      return;
    case 'namespaces':
      for (const { Name: name } of state.namespaces()) yield { name };
      return;
    case 'quotas':
      for (const { Name: name } of state.list('quotaSpecs')) yield { name };
      return;
    default:
  }
}

function searchIds(state: StateReader, context: SearchContext, { query, found }: In): void {
  const wanted = { prefix: query.text, namespace: query.namespace, visible: query.visible };
  const { ids, truncated } = prefixMatches(state, context, wanted);
  for (const id of ids) found.add(context, { ID: id }, 0);
  found.mark(context, truncated);
}

function searchJobs(state: StateReader, query: FuzzyQuery, found: Findings): void {
  const text = query.text.toLowerCase();
  let rows = 0;
  let objects = 0;
  for (const job of state.jobs(query.namespace === '*' ? {} : { namespace: query.namespace })) {
    if (!query.visible('jobs', { id: job.ID, namespace: job.Namespace })) continue;
    rows += 1;
    const parts = rows > maxFuzzyRows ? [] : matchingParts(job, text);
    if (parts.length > 0) objects += 1;
    if (rows > maxFuzzyRows || objects > found.limitQuery) {
      found.mark('jobs', true);
      return;
    }
    for (const { context, match, at } of parts) found.add(context, match, at);
  }
  found.mark('jobs', false);
}

interface Part extends Scored {
  readonly context: string;
}

function matchingParts(job: Job, text: string): Part[] {
  const parts: Part[] = [];
  for (const { context, name, scope } of partsOf(job)) {
    const at = name.toLowerCase().indexOf(text);
    if (at >= 0) parts.push({ context, match: { ID: name, Scope: scope }, at });
  }
  return parts;
}

interface NamedPart {
  readonly context: string;
  readonly name: string;
  readonly scope: readonly string[];
}

function* partsOf(job: Job): Generator<NamedPart> {
  const ofJob = [job.Namespace, job.ID];
  yield { context: 'jobs', name: job.Name, scope: ofJob };
  for (const group of job.TaskGroups ?? []) {
    const ofGroup = [...ofJob, group.Name];
    yield { context: 'groups', name: group.Name, scope: ofJob };
    for (const service of group.Services ?? [])
      yield { context: 'services', name: service.Name, scope: ofGroup };
    for (const task of group.Tasks ?? []) yield* partsOfTask(task, ofGroup);
  }
}

/** The driver configuration keys that name what a task runs, each with its search context. */
const configKeys: readonly (readonly [key: string, context: string])[] = [
  ['image', 'images'],
  ['image_path', 'images'],
  ['command', 'commands'],
  ['class', 'classes'],
];

function* partsOfTask(task: Task, ofGroup: readonly string[]): Generator<NamedPart> {
  const ofTask = [...ofGroup, task.Name];
  yield { context: 'tasks', name: task.Name, scope: ofGroup };
  for (const service of task.Services ?? []) yield { context: 'services', name: service.Name, scope: ofTask };
  const config = (task.Config ?? {}) as Readonly<Record<string, unknown>>;
  for (const [key, context] of configKeys) {
    const name = config[key];
    if (typeof name === 'string' && name !== '') yield { context, name, scope: ofTask };
  }
}
