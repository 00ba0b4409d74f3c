// SPDX-License-Identifier: MPL-2.0
// A project's values by the names in its .env, or by their own names where no release has recorded any.

import type { Job, ProjectEnvName, ProjectItem } from '@serai/api';
import {
  type FilledValue,
  isEnvFileName,
  isMountedFileItem,
  isPositionalItem,
  itemUses,
  spanTexts,
  wholeValue,
} from '#model';
import { clusterKeys, currentRelease, type ProjectRow } from '#state';
import { holdersOf } from '../jobs/project-copies.ts';
import { type NameEdit, nameEdits, storedValues } from '../jobs/project-edits.ts';
import type { ProjectValues } from '../jobs/project-values.ts';

/** An item of a project's variable. */
export interface NamedItem {
  readonly key: string;
  readonly live: FilledValue;
  /** What the files last had for those of its names that were set in the cluster since. */
  readonly ofFiles: ReadonlyMap<string, string | undefined>;
  /** Whether its names come from a release. */
  readonly isRecorded: boolean;
  readonly isBinary: boolean;
}

/**
 * Returns the visible items of a project's variable with the names by which `compose env` changes them: the `.env`
 * names that a release has recorded, or else the item's environment variable, or its key if that is ambiguous.
 */
export function namedItems(job: Job, project: ProjectRow, values: ProjectValues): NamedItem[] {
  const uses = new Map(itemUses(job).map((use) => [use.name, use]));
  const fileKeys = new Map(project.FileKeys);
  const edited = clusterKeys(project);
  const edits = nameEdits(project, values);
  const traced = values.textsIn([...uses.keys()].flatMap((key) => values.keyOf(key) ?? []));
  const taken = new Set([...(currentRelease(project)?.Inputs.Fixed ?? []), ...traced.keys()]);

  const view = values.view();
  const overridden = (key: string) =>
    edited.has(key) ? values.stored.get(fileKeys.get(key) ?? '') : undefined;
  const original = (key: string) => values.stored.get(fileKeys.get(key) ?? '') ?? view.get(key);
  const namesakes = Map.groupBy(uses.values(), ({ variable }) => variable);

  return [...view].flatMap(([key, value]): NamedItem | [] => {
    const { variable = key, isBinary = false } = uses.get(key) ?? {};
    const live = values.filled(values.keyOf(key));
    const file = values.filled(fileKeys.get(key));
    if (uses.has(key) && live.spans.length > 0) {
      const texts = spanTexts(file);
      const set = live.spans.filter(({ Name }) => edits.has(Name) || edited.has(key));
      const ofFiles = new Map(set.map(({ Name }) => [Name, texts.get(Name) ?? edits.get(Name)?.ofFiles[0]]));
      return { key, live, ofFiles, isRecorded: true, isBinary };
    }
    if (!uses.has(key) && values.refilled.has(edited.get(key) ?? '')) return [];

    // A value that was written to the variable directly keeps the name that filled all of it.
    const isLiteral = uses.has(key) && values.spans.has(values.keyOf(key) ?? '');
    const inherited = file.spans.find(({ Start, End }) => !isLiteral && End - Start === file.value.length);
    // A literal must not change with an unrelated name in .env, nor one service's value with another's.
    const isAmbiguous =
      (values.spans.has(fileKeys.get(key) ?? '') && taken.has(variable)) ||
      isPositionalItem(key) ||
      namesakes.get(variable)?.some((other) => original(other.name) !== original(key));
    const name = inherited?.Name ?? (isAmbiguous ? key : variable);
    const ofFiles = new Map([[name, overridden(key)]]);
    return { key, live: wholeValue(name, value), ofFiles, isRecorded: false, isBinary };
  });
}

/** Lists each use of a `.env` name in a project's values, with its current `text`, and the files' `old` one if edited. */
export const nameUses = (items: readonly NamedItem[]) =>
  items.flatMap((item) =>
    [...spanTexts(item.live)].map(([name, text]) => ({ ...item, name, text, old: item.ofFiles.get(name) })),
  );

/** Whether a name was generated for a command's argument or a mounted file, which only the files change. */
const isInternal = (name: string): boolean => isPositionalItem(name) || isMountedFileItem(name);

/** Returns the value of each name in a project, and the text of its stored env files. */
export function valuesByName(job: Job, project: ProjectRow, values: ProjectValues): Map<string, string> {
  const live = nameUses(namedItems(job, project, values)).map(({ name, text }) => [name, text] as const);
  return new Map([...live.filter(([name]) => !isInternal(name)), ...storedValues(project, values)]);
}

interface NameRecords {
  /** The names that only a release changes. */
  readonly fixed: readonly string[];
  readonly stored: ReadonlyMap<string, string>;
  readonly edits: ReadonlyMap<string, NameEdit>;
  readonly values: ProjectValues;
  readonly mayRead: boolean;
}

/** Returns the rows of `compose env list`: the names in the `visible` variable items, and the fixed and stored ones. */
export function envNamesView(
  items: readonly NamedItem[],
  visible: readonly ProjectItem[],
  { fixed, stored, edits, values, mayRead }: NameRecords,
): ProjectEnvName[] {
  const texts = Map.groupBy(nameUses(items), ({ name }) => name);
  const spans = new Map(items.map(({ key, live }) => [key, live.spans]));
  const uses = visible.flatMap((item) => (spans.get(item.Key) ?? []).map((span) => ({ ...item, ...span })));
  const byName = Map.groupBy(uses, ({ Name }) => Name);
  const names = [...new Set([...byName.keys(), ...fixed, ...stored.keys()])];

  return names
    .filter((name) => !isInternal(name) && !isEnvFileName(name))
    .sort()
    .map((Name) => {
      const own = byName.get(Name) ?? [];
      const used = texts.get(Name) ?? [];
      const through = [Name, ...holdersOf(Name, values, stored.get(Name))];
      const all = through.flatMap((each) => byName.get(each) ?? []);
      const state = ['pending', 'live'].find((each) => all.some(({ State }) => State === each)) ?? 'unused';
      return {
        Name,
        Services: [...new Set(all.flatMap(({ Services }) => Services ?? []))].sort(),
        State: through.some((each) => fixed.includes(each)) ? 'fixed' : state,
        IsEdited: edits.get(Name)?.value !== undefined || used.some(({ text, old = text }) => text !== old),
        IsBinary: used.some(({ isBinary }) => isBinary),
        IsVariable: used.length === 0 || used.some(({ isRecorded }) => isRecorded),
        Revision: values.nameEdits.findLast((edit) => edit.Name === Name)?.Key ?? '',
        Places: mayRead ? own.map(({ Key, Start, End }) => ({ Key, Start, End })) : [],
      };
    });
}
