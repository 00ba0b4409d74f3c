// SPDX-License-Identifier: MPL-2.0
// An nftables table as data, and the script that turns one version of it into another. Pure.

/** A chain's name and content. A base chain has a hook, such as `filter hook input priority 0`. */
export type NftChain = [string, { readonly hook?: string; readonly rules: readonly string[] }];

/** Declares an nftables chain. Its hook is '' if only jumps reach it. */
export const nftChain = (name: string, hook: string, rules: readonly string[]): NftChain => [
  name,
  { hook, rules },
];

/** A set of an nftables table. One whose type has a colon is a map, and its elements are `key : value`. */
export interface NftSet {
  readonly type: string;
  readonly elements: readonly string[];
  /** Further statements of its declaration, such as `flags interval;`. */
  readonly options?: string;
  /**
   * `refill` flushes it for each change, since nft can't delete an element whose cgroup is gone. `keep` never removes an
   * element, not even one that a rule or an earlier agent has added.
   */
  readonly onChange?: 'refill' | 'keep';
}

/** The named sets and chains of an nftables table. */
export interface NftTable {
  readonly sets: ReadonlyMap<string, NftSet>;
  readonly chains: ReadonlyMap<string, NftChain[1]>;
}

const empty: NftTable = { sets: new Map(), chains: new Map() };

/** Returns the script that removes a table if it exists. */
export const nftRemoval = (table: string): string => `add table ${table}\ndelete table ${table}\n`;

const kindOf = ({ type }: NftSet): string => (type.includes(':') ? 'map' : 'set');

/** Returns the nft commands that update a set's elements. `keep` never deletes any, and `refill` flushes the set instead. */
function elementChanges(name: string, before: readonly string[] | undefined, set: NftSet): string[] {
  const has = new Set(before);
  const needs = new Set(set.elements);
  const add = (added: ReadonlySet<string>): string[] =>
    added.size > 0 ? [`add element ${name} { ${[...added].join(', ')} }`] : [];
  const gone = [...has.difference(needs)].map((element) => element.split(' : ')[0]);
  if (gone.length === 0 || set.onChange === 'keep') return add(needs.difference(has));
  if (set.onChange === 'refill') return [`flush ${kindOf(set)} ${name}`, ...add(needs)];
  return [`delete element ${name} { ${gone.join(', ')} }`, ...add(needs.difference(has))];
}

/**
 * Returns the script that changes a table from `before` to `after` in one transaction, or '' if they are equal. Without
 * `before`, it replaces whatever is there.
 */
export function nftChanges(table: string, before: NftTable | undefined, after: NftTable): string {
  const old = before ?? empty;
  const declare: string[] = [];
  const rules: string[] = [];
  const elements: string[] = [];
  const flush: string[] = [];
  const remove: string[] = [];
  for (const [name, set] of after.sets) {
    const known = old.sets.get(name);
    const declaration = `type ${set.type};${set.options ? ` ${set.options}` : ''}`;
    if (!known) declare.push(`add ${kindOf(set)} ${table} ${name} { ${declaration} }`);
    elements.push(...elementChanges(`${table} ${name}`, known?.elements, set));
  }
  for (const [name, { hook, rules: wanted }] of after.chains) {
    const known = old.chains.get(name);
    if (known?.rules.join('\n') === wanted.join('\n')) continue;
    declare.push(
      known
        ? `flush chain ${table} ${name}`
        : `add chain ${table} ${name}${hook ? ` { type ${hook}; policy accept; }` : ''}`,
    );
    rules.push(...wanted.map((rule) => `add rule ${table} ${name} ${rule}`));
  }
  // Before the chains, to which a map may jump.
  for (const name of old.sets.keys()) if (!after.sets.has(name)) remove.push(`delete set ${table} ${name}`);
  for (const name of old.chains.keys()) {
    if (after.chains.has(name)) continue;
    flush.push(`flush chain ${table} ${name}`);
    remove.push(`delete chain ${table} ${name}`);
  }
  const script = [declare, rules, elements, flush, remove]
    .flat()
    .map((line) => `${line}\n`)
    .join('');
  return before ? script : `${nftRemoval(table)}add table ${table}\n${script}`;
}

/**
 * Returns the script that gives a listed table new content, and keeps the sets that both have. A packet that is passing
 * the old rules finds a deleted set empty, even though a transaction replaces both.
 */
export function nftRefill(table: string, listing: string, after: NftTable): string {
  const sets = new Map(empty.sets);
  const chains = new Map(empty.chains);
  let flush = `add table ${table}\nflush table ${table}\n`;
  for (const [, kind, name = ''] of listing.matchAll(/^\t(set|map|chain) (\S+) \{/gm)) {
    if (kind !== 'chain' && after.sets.get(name)?.onChange !== 'keep')
      flush += `flush ${kind} ${table} ${name}\n`;
    if (kind !== 'chain' && !after.sets.has(name)) sets.set(name, { type: '', elements: [] });
    if (kind === 'chain' && !after.chains.has(name)) chains.set(name, { rules: [] });
  }
  return flush + nftChanges(table, { sets, chains }, after);
}

/** Returns the script that replaces a table with these chains, or removes it if there are none. */
export const nftReplacement = (table: string, chains: readonly NftChain[]): string =>
  chains.length > 0 ? nftChanges(table, undefined, { ...empty, chains: new Map(chains) }) : nftRemoval(table);

/** Returns one table's part of the output of `nft list ruleset`, or '' if it has none. */
export const listedTable = (table: string, ruleset: string): string =>
  ruleset.split(/^(?=table )/m).find((part) => part.startsWith(`table ${table} {`)) ?? '';

/** Whether the output of `nft list table` has all sets and chains of a table, each with its number of elements or rules. */
export function isTableListed({ sets, chains }: NftTable, listing: string): boolean {
  const sizes = new Map<string, number>();
  for (const [, kind, name, body = ''] of listing.matchAll(
    /^\t(set|map|chain) (\S+) \{[^\n]*\n(.*?)^\t\}/gms,
  )) {
    if (kind === 'chain') sizes.set(`chain ${name}`, body.match(/^\t\t(?!type )\S/gm)?.length ?? 0);
    else sizes.set(`set ${name}`, /elements = \{(.*)/s.exec(body)?.[1]?.split(',').length ?? 0);
  }
  return (
    [...sets].every(([name, { elements }]) => sizes.get(`set ${name}`) === new Set(elements).size) &&
    [...chains].every(([name, { rules }]) => sizes.get(`chain ${name}`) === rules.length)
  );
}
