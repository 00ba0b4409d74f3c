// SPDX-License-Identifier: MPL-2.0

import { ApiError, routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import { variableFromArgs } from './arguments.ts';
import { printVariable, variableWriteFlags, variableWriteFormat } from './output.ts';
import { projectEditNotes } from './project-notes.ts';
import { printCasConflict } from './put.ts';

/** The `serai var patch` command. */
export const command = defineCommand({
  usage: 'var patch [options] <path> [key=value …]',
  help: `
Sets or removes items of an existing variable, and keeps the others. Values are given as for "serai var put". It needs
permission to read the variable, and fails if someone else changes it at the same moment.`,
  flags: { remove: { kind: 'list', hint: 'key', help: 'Remove this item.' }, ...variableWriteFlags },
  usesApi: true,
  rejectsLateFlags: true,
  flagsAnywhere: false,
  run: async (context, flags, args) => {
    const out = variableWriteFormat(context, flags);
    const given = await variableFromArgs(context, args, '');
    const removed = flags.list('remove');
    if (removed.length + Object.keys(given.Items ?? {}).length === 0)
      throw new UsageError('specify key=value or -remove');
    const { client } = connect(context, flags);
    const namespace = flags.text('namespace') || given.Namespace;
    const place = { params: { path: given.Path }, ...(namespace !== '' && { options: { namespace } }) };
    const before = await attempting('Error reading variable', client.value(routes.variables.get, place));
    const unknown = removed.find((key) => !Object.hasOwn(before.Items ?? {}, key));
    if (unknown !== undefined)
      throw new Error(`${JSON.stringify(given.Path)} has no item ${JSON.stringify(unknown)}`);
    const kept = Object.entries(before.Items ?? {}).filter(([key]) => !removed.includes(key));
    const body = {
      ...given,
      Namespace: before.Namespace,
      Items: { ...Object.fromEntries(kept), ...given.Items },
    };
    const cas = before.ModifyIndex;
    try {
      const variable = await client.value(routes.variables.put, { ...place, query: { cas }, body });
      await printVariable(context, flags, { out, variable });
      for (const note of await projectEditNotes(client, { ...given, Namespace: before.Namespace }))
        context.ui.warn(note);
      return 0;
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 409)
        return await attempting('Error updating variable', Promise.reject(error));
      printCasConflict(context, error, cas);
      return 1;
    }
  },
});
