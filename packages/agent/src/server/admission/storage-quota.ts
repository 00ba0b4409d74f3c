// SPDX-License-Identifier: MPL-2.0
// A quota's limits on storage. Usage is added up when a limit needs it, so it costs nothing without one.

import type { HostVolume, QuotaStorage } from '@serai/api';
import { refusedBy } from '#audit';
import { AppError } from '#base';
import { quotaLimitOf } from '#model';
import { imageBlobsOf, type StateReader, variableKey } from '#state';

const mebibyte = 1024 * 1024;

/** The tables whose rows count as storage. */
export const storageTables = ['variables', 'hostVolumes', 'imageBlobs'] as const;

/** Returns what a dynamic host volume counts as: its capacity, or the least that was requested if that is more. */
export const hostVolumeBytes = (volume: HostVolume): number =>
  Math.max(volume.CapacityBytes, volume.RequestedCapacityMinBytes);

function sum<T>(rows: Iterable<T>, bytesOf: (row: T) => number): number {
  let total = 0;
  for (const row of rows) total += bytesOf(row);
  return total;
}

interface Kind {
  readonly limitMb: (limits: QuotaStorage) => number | undefined;
  readonly usedBytes: (state: StateReader, namespace: string) => number;
  readonly advice: string;
}

/** The kinds of storage, by their keys in a quota's `storage` block. */
const kinds = {
  variables: {
    limitMb: ({ VariablesMB }) => VariablesMB,
    usedBytes: (state, namespace) =>
      sum(state.list('variables', { prefix: variableKey(namespace, '') }), ({ Sealed }) => Sealed.length),
    advice: 'delete variables',
  },
  host_volumes: {
    limitMb: ({ HostVolumesMB }) => HostVolumesMB,
    usedBytes: (state, namespace) =>
      sum(state.list('hostVolumes'), (volume) =>
        volume.Namespace === namespace ? hostVolumeBytes(volume) : 0,
      ),
    advice: 'delete volumes, request less capacity',
  },
  images: {
    limitMb: ({ ImagesMB }) => ImagesMB,
    usedBytes: (state, namespace) => sum(imageBlobsOf(state, namespace), ({ SizeBytes }) => SizeBytes),
    advice: 'delete images (the layers of a failed push count for an hour)',
  },
} as const satisfies Readonly<Record<string, Kind>>;

function usedBytes(state: StateReader, quota: string, kind: keyof typeof kinds): number {
  return sum(state.namespaces(), ({ Name, Quota }) =>
    Quota === quota ? kinds[kind].usedBytes(state, Name) : 0,
  );
}

const toMebibytes = (bytes: number): number => Math.ceil(bytes / mebibyte);

/** Returns the storage that the namespaces of a quota use, rounded up to MiB. */
export function storageUsage(state: StateReader, quota: string): QuotaStorage {
  const ImagesMB = toMebibytes(usedBytes(state, quota, 'images'));
  return {
    VariablesMB: toMebibytes(usedBytes(state, quota, 'variables')),
    HostVolumesMB: toMebibytes(usedBytes(state, quota, 'host_volumes')),
    ...(ImagesMB > 0 ? { ImagesMB } : {}),
  };
}

/**
 * Returns a function that throws if a namespace's quota has no room for this many more bytes. A write that adds nothing
 * always passes, even if the limit has been lowered.
 */
export function storageCheck(
  state: StateReader,
  of: { readonly namespace: string; readonly region: string; readonly kind: keyof typeof kinds },
): (moreBytes: number) => void {
  const { namespace, region, kind } = of;
  const spec = state.quotaOf(namespace)?.spec;
  const limits = spec && quotaLimitOf(spec, region)?.RegionLimit?.Storage;
  const limitMb = (limits && kinds[kind].limitMb(limits)) || 0;
  if (!spec || limitMb === 0) return () => {};
  const allowedMb = Math.max(0, limitMb);
  const used = usedBytes(state, spec.Name, kind);
  return (moreBytes) => {
    if (moreBytes <= 0 || used + moreBytes <= allowedMb * mebibyte) return;
    throw new AppError(
      'invalid',
      `quota ${JSON.stringify(spec.Name)} is exhausted: ${kind} would use ${toMebibytes(used + moreBytes)} MiB, and the limit is ${allowedMb} MiB; ${kinds[kind].advice}, or have the limit raised`,
      refusedBy(`quota ${spec.Name}`),
    );
  };
}
