// SPDX-License-Identifier: MPL-2.0
// Project.Env: turns a change of names into an edit of all items that have them.

import type { Project_Env } from '@serai/api';
import { AppError, must } from '#base';
import {
  bindingsOf,
  environmentSizeError,
  interpolatedName,
  projectVariablePath,
  refilled,
  spanTexts,
} from '#model';
import { currentRelease, findProject, findVariable, touchProjectVariable } from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import type { Args, Reply } from '../core/endpoint.ts';
import { namespaceOf } from '../core/query.ts';
import { stampFor } from '../core/stamp.ts';
import { ProjectValues } from '../jobs/project-values.ts';
import type { ProjectContext } from './context.ts';
import { type NamedItem, namedItems } from './env-names.ts';
import { editEnvironment, openEditOf } from './environment.ts';
import { projectJob } from './rollout.ts';

/** Shorter values are not searched for in other text, where they would match by chance. */
const minSearchedLength = 4;

/** The new value of each name, or null for that of the files. */
type Changes = ReadonlyMap<string, string | null>;

/** Stores the new values, and starts their rollout. */
export async function editNames(
  context: ProjectContext,
  request: Args<typeof Project_Env>,
  guard: AccessGuard,
): Promise<Reply<typeof Project_Env>> {
  const name = { Namespace: namespaceOf(request), ID: request.JobID };
  const place = { namespace: name.Namespace, path: projectVariablePath(name.ID) };
  for (const capability of ['read', 'write'] as const) guard.demand({ on: 'variable', ...place, capability });

  const given = new Map(Object.entries(request.Items ?? {}));
  const tooLarge = environmentSizeError(given);
  if (tooLarge) throw new AppError('invalid', tooLarge);
  const changes = new Map<string, string | null>(given);
  for (const each of request.Unset ?? []) changes.set(each, null);

  await context.keyring.settled();
  const stamp = stampFor(context);
  const { index, result } = await context.writes.write('edit project environment', (tx) => {
    const job = projectJob(tx, name);
    const project = must(findProject(tx, name.Namespace, name.ID), 'project');
    if (findVariable(tx, place)?.Lock) throw new AppError('conflict', `the variable ${place.path} is locked`);

    const values = new ProjectValues(context, tx, project);
    const items = namedItems(job, project, values);
    const bound = bindingsOf(job);
    checkNames(changes, items, { bound, fixed: currentRelease(project)?.Inputs.Fixed ?? [] });

    const written = values.view();
    const touched = items.filter(({ live }) => live.spans.some(({ Name }) => changes.has(Name)));
    for (const { key, live, ofFiles, isRecorded } of touched) {
      const original = spanTexts(ofFiles ?? live);
      const next = refilled(live, (each) =>
        changes.has(each) ? (changes.get(each) ?? original.get(each)) : undefined,
      );
      written.set(key, next.value);
      if (isRecorded) values.add(key, next.value, next.spans);
      if (!bound.has(key) && live.spans.some(({ Name }) => changes.get(Name) === null)) written.delete(key);

      // Nodes redact these in the output of health checks.
      for (const text of spanTexts(next).values())
        if (text !== next.value && text.length >= minSearchedLength) values.add(interpolatedName, text);
    }

    const started = editEnvironment(context, tx, {
      project,
      values,
      variable: { Items: Object.fromEntries(written) },
      caller: guard.caller,
      stamp: stamp(),
    });
    touchProjectVariable(tx, name);

    // A repeated command waits for the first one's result.
    const Operation =
      started ??
      openEditOf(
        tx,
        name,
        touched.map(({ key }) => key),
      );
    return { Operation, Warnings: leftoverWarnings(given, items) };
  });
  return { ...result, Index: index };
}

function checkNames(
  changes: Changes,
  items: readonly NamedItem[],
  { bound, fixed }: { readonly bound: ReadonlyMap<string, string>; readonly fixed: readonly string[] },
): void {
  const uses = items.flatMap((item) => item.live.spans.map(({ Name }) => ({ ...item, Name })));
  const byName = Map.groupBy(uses, ({ Name }) => Name);

  for (const [name, value] of changes) {
    const own = byName.get(name);
    if (fixed.includes(name) && value !== null)
      throw new AppError(
        'invalid',
        `the job itself depends on ${name}, as it does on an image's tag: change it in .env, and run "serai compose up"`,
      );
    if (!own)
      throw new AppError(
        'invalid',
        `no service uses the name ${name}: list the names, or add it to the Compose file`,
      );
    if (value === null && own.every(({ key, ofFiles }) => bound.has(key) && !ofFiles))
      throw new AppError(
        'invalid',
        `${name} overrides no value of the files: set it to an empty value, or remove it from the Compose file`,
      );
  }
}

/** Finds copies that no release has traced, such as a URL that .env itself builds from a password. */
function leftoverWarnings(given: ReadonlyMap<string, string>, items: readonly NamedItem[]): string[] {
  const texts = items.flatMap(({ live }) => [...spanTexts(live)]);
  return [...new Map(texts)].flatMap(([name, old]) => {
    if ((given.get(name) ?? old) === old || old.length < minSearchedLength) return [];
    const others = new Set(
      texts.flatMap(([other, text]) => (!given.has(other) && text.includes(old) ? other : [])),
    );
    return others.size > 0
      ? `the old value of ${name} is still in ${[...others].join(', ')}: set that too if it is a copy`
      : [];
  });
}
