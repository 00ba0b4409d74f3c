// SPDX-License-Identifier: MPL-2.0
// The Docker task handle: what the driver needs to reattach to a task. It names a container ID that the daemon
// generated, which exists on no other machine.

import type { LogConfig } from '@serai/api';
import { AppError } from '#base';
import { readBootId } from '#supervisor';
import type { TaskStart } from '../contract.ts';
import type { Reach } from './container/driver-network.ts';
import type { UsedImage } from './image/image-store.ts';

export interface Handle {
  readonly version: 1;
  readonly containerId: string;
  readonly taskName: string;
  readonly tty: boolean;
  readonly image: UsedImage;
  readonly logs: LogConfig;
  /** undefined: an agent wrote it that did not ask for more than the first address */
  readonly reach?: Reach | undefined;
  /** of the machine's start in which it ran */
  readonly bootId: string;
  /** Nomad has made it: it has no labels of ours, and its files have its output up to that time, in Unix seconds */
  readonly adoptedAt?: string;
}

/** Builds the task handle for a container that a Nomad client started. */
export function adoptedContainer(
  containerId: string,
  of: Pick<TaskStart, 'taskName' | 'logs'> & { readonly atMs: number },
): Handle {
  const image = { id: '', name: '', isReplaceable: false };
  const adoptedAt = (of.atMs / 1000).toFixed(3);
  return { ...handleOf({ containerId, tty: false, image }, of), adoptedAt };
}

export function handleOf(
  of: Pick<Handle, 'containerId' | 'tty' | 'image' | 'reach'>,
  { taskName, logs }: Pick<TaskStart, 'taskName' | 'logs'>,
): Handle {
  const { containerId, tty, image, reach } = of;
  return { version: 1, containerId, taskName, tty, image, logs, reach, bootId: readBootId() };
}

/** Validates a stored Docker task handle. @throws AppError `not-found` */
export function readHandle(handle: unknown): Handle {
  if (typeof handle === 'object' && handle !== null && 'containerId' in handle && 'version' in handle) {
    const known = handle as Handle;
    if (known.version === 1 && typeof known.containerId === 'string') return known;
  }
  throw new AppError('not-found', 'the task left nothing by which it could be found again');
}
