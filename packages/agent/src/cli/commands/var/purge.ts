// SPDX-License-Identifier: MPL-2.0

import { ApiError, routes } from '@serai/api';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import { confirmEvidentLoss, confirmNamedLoss, guardFlags } from '../../guard.ts';
import { printCasConflict, variableCasIndex } from './put.ts';

/** The `serai var purge` command. */
export const command = defineCommand({
  usage: 'var purge [options] <path>',
  help: 'Permanently deletes a variable and all of its items.',
  flags: {
    'check-index': {
      kind: 'text',
      hint: 'index',
      help: 'Delete only if the variable has this modify index.',
    },
    ...guardFlags,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the path of the variable');
    const path = args[0] ?? '';
    const cas = variableCasIndex(flags, 0);
    const { client } = connect(context, flags);
    // A token may be allowed to delete a variable without reading it.
    let isMissing = false;
    const found =
      cas === undefined
        ? await client.value(routes.variables.get, { params: { path } }).catch((error: unknown) => {
            isMissing = error instanceof ApiError && error.status === 404;
            return undefined;
          })
        : undefined;
    const names = Object.keys(found?.Items ?? {})
      .sort()
      .map((key) => JSON.stringify(key))
      .join(', ');
    await confirmNamedLoss(
      context,
      names ? [`This permanently deletes the items ${names}.`] : [],
      flags.bool('yes'),
    );
    if (!names && !isMissing)
      await confirmEvidentLoss(
        context,
        'This permanently deletes the variable with all of its items.',
        flags.bool('yes'),
      );
    try {
      const query = cas === undefined ? {} : { cas };
      await client.value(routes.variables.delete, { params: { path }, query });
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 409)
        return await attempting('Error purging variable', Promise.reject(error));
      printCasConflict(context, error, cas);
      return 1;
    }
    if (isMissing) context.ui.warn(`Variable ${JSON.stringify(path)} did not exist.`);
    context.ui.output(`Successfully purged variable ${JSON.stringify(path)}!`);
    return 0;
  },
});
