// SPDX-License-Identifier: MPL-2.0

import { isOperationOpen, routes, type Variable } from '@serai/api';
import type { Api } from '../../connection/api.ts';
import { shortId } from '../../output/format.ts';

/** Says what becomes of the items that were just written, if the variable is that of a Compose project. */
export async function projectEditNotes(
  client: Api['client'],
  { Namespace, Path, Items }: Pick<Variable, 'Namespace' | 'Path' | 'Items'>,
): Promise<string[]> {
  const id = /^nomad\/jobs\/([^/]+)$/.exec(Path)?.[1];
  if (id === undefined) return [];
  const options = Namespace === '' ? {} : { namespace: Namespace };
  // The write has succeeded, also if this token may not read the project.
  const project = await client.value(routes.project.get, { params: { id }, options }).catch(() => undefined);
  if (!project) return [];
  const written = (project.Environment ?? []).filter(({ Key }) => Object.hasOwn(Items ?? {}, Key));
  const notes = written.flatMap(({ Key, State }) =>
    State === 'unused' ? `No service of "${id}" reads ${Key}.` : [],
  );
  if (!written.some(({ State }) => State === 'pending')) return notes;
  if (project.Status === 'stopped') return [...notes, `The change applies when "${id}" starts.`];
  const all = await client.value(routes.operation.list, { query: { project: id }, options }).catch(() => []);
  const rollout = all?.find((each) => each.Kind === 'project-environment' && isOperationOpen(each));
  if (!rollout) return notes;
  if (rollout.Advice)
    return [...notes, `The change is queued behind ${rollout.WaitingFor}. ${rollout.Advice}.`];
  const scope = ` -namespace ${project.Namespace}`;
  return [
    ...notes,
    `The change is being rolled out, and is undone if a service that reads it fails: see "serai operation follow${scope} ${shortId(rollout.ID)}".`,
  ];
}
