// SPDX-License-Identifier: MPL-2.0
// The `volume create` and `volume register` commands.

import { type ApiClient, ApiError, type HostVolumeStub, hostVolumeStates, routes } from '@serai/api';
import { systemRandom, UsageError } from '#base';
import { isCsiVolumeFile, parseCsiVolume, parseVolume } from '#jobspec';
import type { ApiFlag } from '../../api-flags.ts';
import { type CommandContext, defineCommand } from '../../command.ts';
import { exactArgs, readDocument, verboseFlag } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';
import { confirmUnnamedLoss } from '../../guard.ts';
import { shortId } from '../../output/format.ts';
import { putCsiVolume } from './csi.ts';
import { findHostVolume } from './find.ts';

/** The flags of `volume create` and `volume register`. */
const putVolumeFlags = {
  json: { kind: 'bool', help: "Parse the file as JSON in the HTTP API's format." },
  detach: {
    kind: 'bool',
    help: 'Return immediately instead of waiting until tasks can mount a host volume.',
  },
  id: { kind: 'text', hint: 'id', help: 'Update the host volume with this ID prefix or name.' },
  ...verboseFlag,
} satisfies FlagSpecs;

/** Creates or registers the host or CSI volume in a specification file. Returns the exit code. */
async function putVolume(
  context: CommandContext,
  flags: Flags<'json' | 'id' | 'detach' | 'verbose' | ApiFlag>,
  of: { readonly args: readonly string[]; readonly isCreate: boolean; readonly isAccepted?: boolean },
): Promise<number> {
  exactArgs(of.args, 1, 'the file with the volume, or "-"');
  const path = of.args[0] ?? '';
  const source = await readDocument(context, path, 'volume file');
  const filename = path === '-' ? 'stdin' : path;
  const file = {
    source,
    filename,
    json: flags.bool('json'),
    warn: (text: string) => context.ui.warn(text),
  };
  const { client } = connect(context, flags);
  if (isCsiVolumeFile(source) && flags.has('id'))
    throw new UsageError('-id is for host volumes: a CSI volume is updated by the id in its file');
  if (isCsiVolumeFile(source))
    return await putCsiVolume(context, client, {
      volume: parseCsiVolume(file, systemRandom),
      isCreate: of.isCreate,
    });

  const parsed = parseVolume(file, systemRandom);
  const volume = flags.has('id')
    ? { ...parsed, ID: (await findHostVolume(client, flags.text('id'))).ID }
    : parsed;
  if (of.isCreate && !volume.ID && !volume.NodeID)
    await confirmUnnamedLoss(context, await namesakeLines(client, volume), of.isAccepted === true);

  const body = { Volume: volume, PolicyOverride: false };
  const { Volume: stored, Warnings } = of.isCreate
    ? await attempting('Error creating volume', client.value(routes.volumes.createHost, { body }))
    : await attempting('Error registering volume', client.value(routes.volumes.registerHost, { body }));
  if (!stored) throw new Error('the response from the agent contains no volume');
  if (Warnings) context.ui.warn(`Volume Warnings:\n${Warnings}\n`);
  const { ID, Namespace } = stored;
  const did = volume.ID ? 'Updated' : of.isCreate ? 'Created' : 'Registered';
  context.ui.output(`==> ${did} host volume ${stored.Name} with ID ${ID}`);
  if (flags.bool('detach')) return 0;

  const input = { params: { id: ID }, options: { namespace: Namespace } };
  for await (const { value } of client.follow(routes.volumes.getHost, input)) {
    if (value.State === hostVolumeStates.pending) continue;
    context.ui.output(
      `==> Volume ${shortId(ID, flags.bool('verbose'))} is ${value.State} on node ${value.NodeID}`,
    );
    return value.State === hostVolumeStates.ready ? 0 : 1;
  }
  return 1;
}

/** Returns a warning if the namespace has a volume with this name, since a job could then start on the new, empty one. */
async function namesakeLines(
  client: ApiClient,
  { Name, Namespace }: ReturnType<typeof parseVolume>,
): Promise<string[]> {
  const input = { query: { type: 'host' }, ...(Namespace ? { options: { namespace: Namespace } } : {}) };
  const volumes = (await client.value(routes.volumes.list, input).catch((error: unknown) => {
    // A token may be allowed to create volumes but not to list them.
    if (error instanceof ApiError && error.status === 403) return null;
    throw error;
  })) as readonly HostVolumeStub[] | null;
  const existing = volumes?.find((each) => each.Name === Name);
  if (!existing) return [];
  return [
    `Host volume ${JSON.stringify(Name)} already exists on node ${shortId(existing.NodeID)}.`,
    `This creates an empty one with the same name on another node; use -id=${shortId(existing.ID)} to update it instead.`,
  ];
}

/** The `serai volume create` command. */
export const create = defineCommand({
  usage: 'volume create [options] <input>',
  help: `
Creates a host volume or a CSI volume from a specification file and, for a host volume, waits until tasks can mount
it. Use "-" for
standard input. With -id, or the ID of an existing volume in the file, that volume is updated. "volume init" writes an
example.`,
  flags: {
    ...putVolumeFlags,
    yes: { kind: 'bool', help: 'Create a host volume although another node has one with its name.' },
  },
  usesApi: true,
  run: (context, flags, args) =>
    putVolume(context, flags, { args, isCreate: true, isAccepted: flags.bool('yes') }),
});

/** The `serai volume register` command. */
export const register = defineCommand({
  usage: 'volume register [options] <input>',
  help: `
Registers existing storage as a volume: a directory on a node (node_id and host_path), or a volume of a CSI storage
provider (external_id). Deleting a registered host volume does not delete its directory.`,
  flags: putVolumeFlags,
  usesApi: true,
  run: (context, flags, args) => putVolume(context, flags, { args, isCreate: false }),
});
