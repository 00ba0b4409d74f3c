// SPDX-License-Identifier: MPL-2.0
// What backups need to find on this machine: the directories of named volumes, and the cgroup that freezes a container.

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { any, map, opt, type Static, str, struct } from '@serai/api';
import { AppError } from '#base';
import { containerFreezers } from '#supervisor';
import type { NamedVolumes } from '../../contract.ts';
import { dataRootOf } from '../engine/data-root.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { hasErrorCode } from '../engine/engine-error.ts';
import type { ContainerInspect } from '../engine/objects.ts';

const VolumeInspect = struct('VolumeInspect', { Driver: str, Mountpoint: str, Options: opt(map(str)) });
type VolumeInspect = Static<typeof VolumeInspect>;

/** Returns the named volumes of a Docker daemon. */
export function dockerVolumes(engine: EngineClient): NamedVolumes {
  const pathOf = (name: string): string => `/volumes/${encodeURIComponent(name)}`;
  const directoryOf = (name: string, { Driver, Mountpoint, Options }: VolumeInspect): string => {
    const isPlain = Driver === 'local' && Object.keys(Options ?? {}).length === 0;
    if (isPlain && engine.endpoint.at.kind === 'socket') return Mountpoint;
    throw new AppError(
      'unsupported',
      `Docker does not store the volume ${name} on this node's disk: back it up where it is stored, and give its task backup { mode = "off" }`,
    );
  };
  return {
    find: async (name) => {
      try {
        const what = 'inspecting a volume';
        return directoryOf(name, await engine.read(VolumeInspect, 'GET', pathOf(name), { what }));
      } catch (error) {
        if (hasErrorCode(error, 'not-found')) return undefined;
        throw error;
      }
    },
    root: async () => {
      const root = await dataRootOf(engine);
      return root && join(root, 'volumes');
    },
    create: async (name) => {
      const request = { what: 'creating a volume', body: { Name: name } };
      return directoryOf(name, await engine.read(VolumeInspect, 'POST', '/volumes/create', request));
    },
    isMounted: async (name) => {
      const request = { what: 'listing containers', query: { filters: JSON.stringify({ volume: [name] }) } };
      return (await engine.list(any, '/containers/json', request)).length > 0;
    },
    remove: async (name) => {
      await engine.call('DELETE', pathOf(name), { what: 'removing a volume' }).catch((error: unknown) => {
        if (!hasErrorCode(error, 'not-found', 'conflict')) throw error;
      });
    },
  };
}

/** Returns the file that freezes a container. Unlike `docker pause`, it can be undone without the daemon's help. */
export async function containerFreezer({ Id, State }: ContainerInspect): Promise<string | undefined> {
  const read = (path: string): Promise<string> => readFile(path, 'utf8').catch(() => '');
  const files = containerFreezers(
    await read('/proc/self/mountinfo'),
    await read(`/proc/${State.Pid}/cgroup`),
    Id,
  );
  return files.find((file) => existsSync(file));
}
