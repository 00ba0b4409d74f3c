// SPDX-License-Identifier: MPL-2.0
// The data that "serai reset" leaves on a machine, and its deletion.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { rm, rmdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { storeDirectories } from '#backup';
import { SafeDir, writeFileAtomic } from '#base';
import { readDynamicVolumes } from '#volumes';
import { auditDirectory } from './audit-trail.ts';

/** Where an agent has kept data. */
interface DataPlaces {
  readonly dataDir: string;
  /** The directory in which it creates volumes. */
  readonly volumesDir: string;
  /** The paths of the host volumes in its configuration. */
  readonly staticVolumes: readonly string[];
  /** The directory in which its machine's CLI saves snapshots. */
  readonly snapshotsDir?: string;
}

/** A file or directory that stays. */
interface LeftData {
  readonly what: string;
  readonly path: string;
  /** Whether Serai has created it. Nothing else is ever deleted. */
  readonly isOwn: boolean;
}

const volumeRecord = (dataDir: string): string => join(dataDir, 'client', 'host-volumes.json');

const placesRecord = (dataDir: string): string => join(dataDir, 'left-data.json');

/** Records the places for a later deletion, when the configuration that names them is gone. */
export const recordPlaces = (places: DataPlaces): Promise<void> =>
  writeFileAtomic(placesRecord(places.dataDir), JSON.stringify(places));

/** Returns the places that an earlier reset has recorded. */
export function recordedPlaces(dataDir: string): DataPlaces | undefined {
  const path = placesRecord(dataDir);
  return existsSync(path) ? { ...JSON.parse(readFileSync(path, 'utf8')), dataDir } : undefined;
}

/** Lists the data that outlasts a reset. */
export async function listLeftData(places: DataPlaces): Promise<LeftData[]> {
  const { dataDir, volumesDir, staticVolumes, snapshotsDir } = places;
  const volumes = (await readDynamicVolumes(volumeRecord(dataDir))).map(({ order, made: { path } }) => ({
    what: `host volume ${order.VolumeNamespace}/${order.Name}`,
    path,
    isOwn: path === join(volumesDir, order.ID) && !staticVolumes.includes(path),
  }));
  const { kept, staging } = storeDirectories(volumesDir);
  const own = [
    { what: 'old copies of moved, restored or deleted volumes', path: kept },
    { what: 'unfinished copies of volumes', path: staging },
    { what: 'audit log', path: auditDirectory(dataDir) },
    { what: 'logs', path: join(dataDir, 'log') },
    { what: 'settings', path: join(dataDir, 'serai.hcl.d') },
    ...(snapshotsDir ? [{ what: "snapshots of the cluster's state", path: snapshotsDir }] : []),
  ].filter(({ path }) => existsSync(path) && readdirSync(path).length > 0);

  return [
    ...volumes.filter(({ path }) => existsSync(path)),
    ...staticVolumes.map((path) => ({ what: 'static host volume', path, isOwn: false })),
    ...own.map((each) => ({ ...each, isOwn: true })),
  ];
}

/** Deletes what Serai has created of the data that a reset has left, without following links or entering mounts. */
export async function deleteLeftData(places: DataPlaces): Promise<void> {
  const left = await listLeftData(places);
  for (const { path } of left.filter(({ isOwn }) => isOwn))
    await new SafeDir(dirname(path)).remove(basename(path), { recursive: true });

  const { dataDir } = places;
  for (const path of [join(dataDir, 'serai.hcl.old'), placesRecord(dataDir)]) await rm(path, { force: true });
  const hasDynamicVolumes = left.some(({ isOwn, path }) => !isOwn && !places.staticVolumes.includes(path));
  if (!hasDynamicVolumes) {
    await rm(volumeRecord(dataDir), { force: true });
    await rmdir(dirname(volumeRecord(dataDir))).catch(() => {});
  }
}
