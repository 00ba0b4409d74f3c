// SPDX-License-Identifier: MPL-2.0
// A project's values by the names in its .env, or by their own names where no release has recorded any.

import type { Job, ProjectEnvName, ProjectItem } from '@serai/api';
import { type FilledValue, itemUses, spanTexts } from '#model';
import { clusterKeys, currentRelease, type ProjectRow } from '#state';
import type { ProjectValues } from '../jobs/project-values.ts';

/** An item of a project's variable. */
export interface NamedItem {
  readonly key: string;
  readonly live: FilledValue;
  /** What the files last had, if the item was set in the cluster since. */
  readonly ofFiles: FilledValue | undefined;
  /** Whether its names come from a release. */
  readonly isRecorded: boolean;
}

/** Returns a value that one name fills. */
const wholeValue = (Name: string, value: string): FilledValue => ({
  value,
  spans: [{ Name, Start: 0, End: value.length }],
});

/** Returns the items that users see, each with at least one name. */
export function namedItems(job: Job, project: ProjectRow, values: ProjectValues): NamedItem[] {
  const variables = new Map(itemUses(job).map(({ name, variable }) => [name, variable]));
  const fileKeys = new Map(project.FileKeys);
  const edited = clusterKeys(project);
  const spansOf = (key: string | undefined): FilledValue['spans'] | undefined => values.spans.get(key ?? '');
  const taken = new Set([
    ...(currentRelease(project)?.Inputs.Fixed ?? []),
    ...[...variables.keys()].flatMap((key) => spansOf(values.keyOf(key)) ?? []).map(({ Name }) => Name),
  ]);

  return [...values.view()].map(([key, value]) => {
    const fileValue = values.stored.get(fileKeys.get(key) ?? '');
    const fileSpans = spansOf(fileKeys.get(key));
    const liveSpans = variables.has(key) ? spansOf(values.keyOf(key)) : undefined;

    // A value that was written to the variable directly keeps the name that filled all of it.
    const inherited = fileSpans?.find(
      ({ Start, End }) => !liveSpans && End - Start === fileValue?.length,
    )?.Name;
    const variable = variables.get(key) ?? key;
    // A literal must not change with an unrelated name in .env, nor one service's argument with another's.
    const isAmbiguous = (fileSpans && taken.has(variable)) || /^COMPOSE_(SECRET|DOLLAR)/.test(variable);
    const name = inherited ?? (isAmbiguous ? key : variable);

    const isRecorded = Boolean(liveSpans?.length);
    const filled = (text: string, spans: FilledValue['spans'] = []): FilledValue =>
      isRecorded ? { value: text, spans } : wholeValue(name, text);
    const ofFiles = edited.has(key) && fileValue !== undefined ? filled(fileValue, fileSpans) : undefined;
    return { key, live: filled(value, liveSpans), ofFiles, isRecorded };
  });
}

/** Returns the names whose value was set in the cluster, with that value and the one of the files. */
export function editedNames(items: readonly NamedItem[]): Map<string, Record<'live' | 'ofFiles', string>> {
  const edits = new Map<string, Record<'live' | 'ofFiles', string>>();
  for (const item of items) {
    const before = item.ofFiles && spanTexts(item.ofFiles);
    for (const [name, live] of spanTexts(item.live)) {
      const ofFiles = before?.get(name);
      if (ofFiles !== undefined && ofFiles !== live) edits.set(name, { live, ofFiles });
    }
  }
  return edits;
}

/** Returns one row for each name in the items that a caller may see, and for each that the job itself depends on. */
export function envNamesView(
  items: readonly NamedItem[],
  {
    visible,
    fixed,
    mayRead,
  }: {
    readonly visible: readonly ProjectItem[];
    readonly fixed: readonly string[];
    readonly mayRead: boolean;
  },
): ProjectEnvName[] {
  const edits = editedNames(items);
  const spans = new Map(items.map(({ key, live }) => [key, live.spans]));
  const uses = visible.flatMap((item) => (spans.get(item.Key) ?? []).map((span) => ({ ...item, ...span })));
  const byName = Map.groupBy(uses, ({ Name }) => Name);

  return [...new Set([...byName.keys(), ...fixed])].sort().map((Name) => {
    const own = byName.get(Name) ?? [];
    const state = ['pending', 'live'].find((each) => own.some(({ State }) => State === each)) ?? 'unused';
    return {
      Name,
      Services: [...new Set(own.flatMap(({ Services }) => Services ?? []))].sort(),
      State: fixed.includes(Name) ? 'fixed' : state,
      IsEdited: edits.has(Name),
      Places: mayRead ? own.map(({ Key, Start, End }) => ({ Key, Start, End })) : [],
    };
  });
}
