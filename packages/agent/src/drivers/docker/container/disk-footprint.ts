// SPDX-License-Identifier: MPL-2.0
// Finds where a container occupies the disk outside its allocation's directory.

import { readdir, readlink, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { DiskFootprint } from '../../contract.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { ContainerInspect, SystemInfo } from '../engine/objects.ts';

/**
 * Timeout in milliseconds for the Docker daemon to measure a container's writable layer. After it, the request fails.
 */
const layerSizeTimeoutMs = 20_000;

/** Returns a container's processes, and its writable layer and log if the daemon's data is on the file system `device`. */
export async function containerFootprint(
  engine: Pick<EngineClient, 'read'>,
  containerId: string,
  device: number,
): Promise<DiskFootprint> {
  const call = { what: 'measuring the container', responseTimeoutMs: layerSizeTimeoutMs };
  const path = `/containers/${containerId}/json`;
  const { DockerRootDir: root } = await engine.read(SystemInfo, 'GET', '/info', call);
  const { State, GraphDriver, LogPath = '' } = await engine.read(ContainerInspect, 'GET', path, call);
  const pids = await processesBeside(State.Pid);
  if (!root || (await stat(root)).dev !== device) return { pids, directories: [], devices: [], bytes: 0 };
  const layer = GraphDriver?.Data?.UpperDir;
  const logs = LogPath.includes(containerId) ? dirname(LogPath) : join(root, 'containers', containerId);
  // Only the daemon can measure the layers of other storage drivers.
  const sized = layer
    ? undefined
    : await engine.read(ContainerInspect, 'GET', path, { ...call, query: { size: 1 } });
  const own = pids.length > 0 ? await stat(`/proc/${State.Pid}/root`).catch(() => undefined) : undefined;
  return {
    pids,
    directories: [...(layer ? [layer] : []), logs],
    devices: own ? [own.dev] : [],
    bytes: Math.max(0, sized?.SizeRw ?? 0),
  };
}

/** Returns the processes in the mount namespace of a container's main process. */
async function processesBeside(pid: number): Promise<number[]> {
  const namespaceOf = (name: string | number): Promise<string> =>
    readlink(`/proc/${name}/ns/mnt`).catch(() => '');
  const wanted = await namespaceOf(pid);
  if (wanted === '' || wanted === (await namespaceOf('self'))) return [];
  const pids: number[] = [];
  for (const name of await readdir('/proc'))
    if (/^\d+$/.test(name) && (await namespaceOf(name)) === wanted) pids.push(Number(name));
  return pids;
}
