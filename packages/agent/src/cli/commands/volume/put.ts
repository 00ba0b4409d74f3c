// SPDX-License-Identifier: MPL-2.0
// Flags and logic shared by `volume create` and `volume register`.

import { type HostVolume, hostVolumeStates, routes } from '@serai/api';
import { systemRandom } from '#base';
import { isCsiVolumeFile, parseCsiVolume, parseVolume } from '#jobspec';
import type { CommandContext } from '../../command.ts';
import { exactArgs, readDocument, verboseFlag } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';
import { shortId } from '../../output/format.ts';
import { putCsiVolume } from './csi.ts';

/** The flags of `volume create` and `volume register`. */
export const putVolumeFlags: FlagSpecs = {
  json: { kind: 'bool', help: "Parse the file as JSON in the HTTP API's format." },
  detach: { kind: 'bool', help: 'Return immediately instead of waiting until tasks can mount the volume.' },
  ...verboseFlag,
};

/** Creates or registers the host or CSI volume in a specification file. Returns the exit code. */
export async function putVolume(
  context: CommandContext,
  flags: Flags,
  of: { readonly args: readonly string[]; readonly made: boolean },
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
  if (isCsiVolumeFile(source))
    return await putCsiVolume(context, client, {
      volume: parseCsiVolume(file, systemRandom),
      made: of.made,
    });
  const volume = parseVolume(file, systemRandom);
  const body = { Volume: volume, PolicyOverride: false };
  const { Volume: stored } = of.made
    ? await attempting('Error creating volume', client.value(routes.volumes.createHost, { body }))
    : await attempting('Error registering volume', client.value(routes.volumes.registerHost, { body }));
  if (!stored) throw new Error('the response from the agent contains no volume');
  const { ID, Namespace } = stored;
  const did = of.made ? 'Created' : 'Registered';
  context.ui.output(`==> ${did} host volume ${stored.Name} with ID ${ID}`);
  if (flags.bool('detach')) return 0;
  const input = { params: { id: ID }, options: { namespace: Namespace } };
  for await (const { value } of client.follow(routes.volumes.getHost, input)) {
    if (!isSettled(value)) continue;
    context.ui.output(
      `==> Volume ${shortId(ID, flags.bool('verbose'))} is ${value.State} on node ${value.NodeID}`,
    );
    return value.State === hostVolumeStates.ready ? 0 : 1;
  }
  return 1;
}

function isSettled({ State }: HostVolume): boolean {
  return State !== hostVolumeStates.pending;
}
