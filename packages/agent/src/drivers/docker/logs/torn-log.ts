// SPDX-License-Identifier: MPL-2.0
// A power cut can leave half a line at the end of Docker's log of a container. The daemon then serves nothing that the
// container writes after it, in any later start.

import { open } from 'node:fs/promises';
import type { ContainerInspect } from '../engine/objects.ts';

const newline = 0x0a;

/** Empties the `json-file` log of a stopped container if its last line is incomplete, and the agent may write to it. */
export async function clearTornLog({ Id, LogPath = '' }: ContainerInspect): Promise<void> {
  if (!LogPath.endsWith(`/${Id}-json.log`)) return;
  await using file = await open(LogPath, 'r+').catch(() => undefined);
  const size = (await file?.stat())?.size ?? 0;
  if (!file || size === 0) return;
  const { buffer } = await file.read(Buffer.alloc(1), 0, 1, size - 1);
  if (buffer[0] !== newline) await file.truncate();
}
