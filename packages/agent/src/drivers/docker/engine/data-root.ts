// SPDX-License-Identifier: MPL-2.0
// Finds the directory in which a daemon keeps its images, containers and volumes.

import type { EngineClient } from './engine-client.ts';
import { SystemInfo } from './objects.ts';

/** Returns a daemon's data directory, or undefined if it doesn't respond. */
export async function dataRootOf(engine: EngineClient): Promise<string | undefined> {
  const call = { what: 'finding the data directory' };
  return (await engine.read(SystemInfo, 'GET', '/info', call).catch(() => undefined))?.DockerRootDir;
}
