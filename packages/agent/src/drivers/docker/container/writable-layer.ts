// SPDX-License-Identifier: MPL-2.0
// The size of a container's writable layer, as the daemon reports it.

import { stat } from 'node:fs/promises';
import type { EngineClient } from '../engine/engine-client.ts';
import type { ContainerInspect, SystemInfo } from '../engine/objects.ts';

/**
 * Timeout in milliseconds for the Docker daemon to measure a container's writable layer. After it, the request fails.
 */
const layerSizeTimeoutMs = 20_000;

/** Returns the size of a container's writable layer, or 0 if the daemon's data is not on the file system `device`. */
export async function writableLayerBytes(
  engine: Pick<EngineClient, 'call'>,
  containerId: string,
  device: number,
): Promise<number> {
  const call = { what: 'measuring the container', responseTimeoutMs: layerSizeTimeoutMs };
  const { DockerRootDir: root } = await engine.call<SystemInfo>('GET', '/info', call);
  if (!root || (await stat(root)).dev !== device) return 0;
  const path = `/containers/${containerId}/json`;
  const { SizeRw = 0 } = await engine.call<ContainerInspect>('GET', path, { ...call, query: { size: 1 } });
  return Math.max(0, SizeRw);
}
