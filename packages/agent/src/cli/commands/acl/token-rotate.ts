// SPDX-License-Identifier: MPL-2.0

import { maxTokenOverlapMs, routes, unlessStatus } from '@serai/api';
import { AppError, Secret, UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { findTokenAccessorId } from '../../connection/find-acl.ts';
import { apiSettings } from '../../connection/settings.ts';
import { readContextFile, replaceSavedToken } from '../../context/saved-context.ts';
import { withTokenLock } from '../../context/token-lock.ts';
import { attempting } from '../../failure.ts';
import { confirmNamedLoss, confirmUnnamedLoss, guardFlags } from '../../guard.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { formatTime } from '../../output/format.ts';
import { tokenText } from './show.ts';

const ownLockout =
  "This ends the secret that you pass in NOMAD_TOKEN or -token, where the new one can't be saved for you.";

/** The `serai acl token rotate` command. */
export const command = defineCommand({
  usage: 'acl token rotate [options] <accessor id>',
  help: `
Replaces a token's secret, and prints the new one. The accessor ID, the permissions and the expiry stay. The old secret
and its web UI sessions stop working, unless you pass -overlap. This needs a management token. Pass "self" to rotate
your own.

If this machine's CLI context holds the token, it gets the new secret. The old secret expires
only after that, so an interrupted rotation locks nobody out: run it again.`,
  flags: {
    overlap: {
      kind: 'duration',
      help: 'How long the old secret still works, so that you can replace its copies. By default, it stops at once.',
    },
    force: {
      kind: 'bool',
      help: "Rotate it although Terraform, or a server's CLI during an upgrade, depends on the old secret.",
    },
    ...guardFlags,
    ...dataFlags,
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the accessor id of the token');
    const overlapMs = flags.durationMs('overlap');
    if (overlapMs < 0 || overlapMs > maxTokenOverlapMs)
      throw new UsageError(`-overlap must be between 0s and ${maxTokenOverlapMs / 3_600_000}h`);

    const { ui, clock } = context;
    const api = connect(context, flags);
    const { accessor, isOwn } = await attempting('Error fetching token', accessorOf(api, args[0] ?? ''));
    const { saved, token: ownSecret, isTokenSaved } = apiSettings(flags, context.env);
    if (isOwn && !isTokenSaved && !flags.has('overlap'))
      await confirmUnnamedLoss(
        context,
        [ownLockout],
        flags.bool('yes'),
        '-overlap=0s, or keep it working for a time with -overlap=1h',
      );
    const file = await fileWithToken(api, accessor, saved?.tokenFile);

    const query = { force: flags.bool('force') };
    const {
      Warnings,
      RotateTime: _,
      ...token
    } = await attempting(
      'Error rotating token',
      api.client.value(routes.aclTokens.rotate, { params: { accessor }, query }),
    );
    await confirmNamedLoss(context, Warnings ?? [], flags.bool('yes') || flags.bool('force'));

    if (file) {
      const { path, old } = file;
      await withTokenLock(path, clock, async () => {
        if (!(await replaceSavedToken(path, old, new Secret(token.SecretID))))
          throw new AppError('conflict', `another command has changed ${path} meanwhile: try again`);
      });
      ui.warn(`==> Saved the new secret in ${path}`);
    }
    if (!(await printData(context, flags, { value: token, schema: schemaOf(routes.aclTokens.rotate) })))
      ui.output(tokenText(token, ui));

    // The old secret is sent, since the servers need it to decrypt the secrets that the token may read back.
    const { client } = connect({ ...context, env: { ...context.env, NOMAD_TOKEN: ownSecret } }, flags);
    const body = { SecretID: token.SecretID, Overlap: overlapMs * 1e6 };
    await attempting(
      'The old secret may still work, so run this again. Error finishing the rotation',
      client.value(routes.aclTokens.finishRotation, { params: { accessor }, body }),
    );
    const until = overlapMs > 0 ? `works until ${formatTime(clock.nowMs() + overlapMs)}` : 'no longer works';
    ui.warn(`==> The old secret ${until}. Replace its other copies.`);
    return 0;
  },
});

async function accessorOf(api: Api, argument: string): Promise<{ accessor: string; isOwn: boolean }> {
  // As the first request, this also lets a context that is due rotate its token before the files are read.
  const own = await api.client.value(routes.aclTokens.self, {});
  const accessor = argument === 'self' ? own.AccessorID : await findTokenAccessorId(api, argument);
  return { accessor, isOwn: accessor === own.AccessorID };
}

/** Returns a file's path and the secret in it, if that secret belongs to the token with this accessor ID. */
async function fileWithToken(
  { client }: Api,
  accessor: string,
  path: string | undefined,
): Promise<{ readonly path: string; readonly old: Secret } | undefined> {
  const token = path && readContextFile(path)?.trim();
  if (!path || !token) return undefined;
  const own = await unlessStatus([403, 404], client.with({ token }).value(routes.aclTokens.self, {}));
  return own?.AccessorID === accessor ? { path, old: new Secret(token) } : undefined;
}
