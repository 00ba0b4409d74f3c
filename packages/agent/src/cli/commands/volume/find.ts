// SPDX-License-Identifier: MPL-2.0
// Finds a host volume by name or ID prefix.

import { type ApiClient, ApiError, type HostVolumeStub, routes } from '@serai/api';
import { UsageError } from '#base';
import { unqualifiedVolumeName } from '#model';
import type { Flags } from '../../flags.ts';

/** Returns the validated `-type` flag of a `volume` command: `host`, `csi`, or '' for both. */
export function volumeType(flags: Flags<'type'>): '' | 'host' | 'csi' {
  const type = flags.text('type');
  if (type !== '' && type !== 'host' && type !== 'csi') throw new UsageError('-type must be host or csi');
  return type;
}

/**
 * Returns an error handler for a CSI lookup. Without `-type`, a denial counts as no result, so that a token that may
 * only use host volumes can go on to those.
 */
export function ignoreCsiDenial(type: ReturnType<typeof volumeType>): (error: unknown) => undefined {
  return (error) => {
    if (type === '' && error instanceof ApiError && error.status === 403) return undefined;
    throw error;
  };
}

/** Whether the input is a volume's name as its job writes it, alone or after its namespace. */
export function namesVolume(
  input: string,
  { Name, Namespace }: Pick<HostVolumeStub, 'Name' | 'Namespace'>,
): boolean {
  const short = unqualifiedVolumeName(Name, Namespace);
  return input === short || input === `${Namespace}/${short}`;
}

/** Returns the volumes that the input means. A name as it is stored goes before a job's name for a volume. */
export function matchingVolumes<V extends Pick<HostVolumeStub, 'ID' | 'Name' | 'Namespace'>>(
  volumes: readonly V[],
  input: string,
): V[] {
  const hasId = ({ ID }: V): boolean => input !== '' && ID.startsWith(input);
  const isStored = volumes.some(({ Name }) => Name === input);
  return volumes.filter((each) => (isStored ? each.Name === input : namesVolume(input, each)) || hasId(each));
}

/** Finds a dynamic host volume by name or ID prefix. Throws if none or several match. */
export async function findHostVolume(client: ApiClient, input: string): Promise<HostVolumeStub> {
  const all = (await client.value(routes.volumes.list, { query: { type: 'host' } })) as
    | HostVolumeStub[]
    | null;
  const volumes = all ?? [];
  const found = matchingVolumes(volumes, input);
  const [volume, second] = found;
  if (!volume)
    throw new Error(`No volume with the id or name ${JSON.stringify(input)}: see "serai volume status"`);
  if (second)
    throw new Error(
      `${found.length} volumes match ${JSON.stringify(input)}: specify one by ID\n${found.map(({ ID, Name, NodeID }) => `  ${ID}  ${Name} on node ${NodeID}`).join('\n')}`,
    );
  return volume;
}
