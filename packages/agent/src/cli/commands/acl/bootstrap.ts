// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { readDocument } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { tokenText } from './show.ts';

/** The `serai acl bootstrap` command. */
export const command = defineCommand({
  usage: 'acl bootstrap [options] [<path>]',
  help: `
Creates the initial management token of a cluster that has acl { enabled = true }. The token has full access. Its
secret is shown only once, so store it securely.

In a cluster from "serai up", run it on a server, as the user who started that server. Nobody else may.

To choose the secret, pass the path of a file that contains a UUID, or "-" for standard input.

A cluster can be bootstrapped only once. To reset it, write the reset index from the error message to the file
server/acl-bootstrap-reset in the leader's data directory.`,
  flags: { ...dataFlags },
  usesApi: true,
  run: async (context, flags, args) => {
    const [path, ...more] = args;
    if (more.length > 0) throw new UsageError('This command takes at most one argument: the path of a file');
    const secret = path === undefined ? '' : (await readDocument(context, path, 'bootstrap secret')).trim();
    const token = await attempting(
      'Error bootstrapping',
      connect(context, flags).client.value(routes.aclTokens.bootstrap, { body: { BootstrapSecret: secret } }),
    );
    if (await printData(context, flags, { value: token, schema: schemaOf(routes.aclTokens.bootstrap) }))
      return 0;
    context.ui.output(tokenText(token, context.ui));
    return 0;
  },
});
