// SPDX-License-Identifier: MPL-2.0
// The lock that keeps the commands which restart or remove machines, reboots and CA rotations from overlapping.

import {
  type ApiClient,
  ApiError,
  isOperationOpen,
  machineLockPath,
  machineRebootKind,
  routes,
  unlessStatus,
  Variable,
  zero,
} from '@serai/api';
import { AppError, retry } from '#base';
import type { CommandContext } from '../../command.ts';
import { shortId } from '../../output/format.ts';
import type { HeldLock } from '../../run-locked.ts';
import { holdVariableLock } from '../var/lock.ts';

/** Time in milliseconds after which the lock of a command that was killed expires. */
const lockTtlMs = 30_000;

/** @throws AppError `conflict` while machines are being rebooted */
export async function refuseDuringReboot(client: ApiClient): Promise<void> {
  // A cluster that is too old lacks the route. The plan then says which release it needs first.
  const operations = await unlessStatus(
    [404],
    client.value(routes.operation.list, { options: { namespace: '*' } }),
  );
  const reboot = operations?.find((each) => each.Kind === machineRebootKind && isOperationOpen(each));
  if (reboot)
    throw new AppError(
      'conflict',
      `machines are being rebooted: see "serai operation status ${shortId(reboot.ID)}"`,
    );
}

/** Runs `work` under the lock. `ensureLocked` takes the lock again if a server's restart has outlasted it. */
export async function whileLocked<T>(
  context: CommandContext,
  client: ApiClient,
  work: (ensureLocked: () => Promise<void>) => Promise<T>,
): Promise<T> {
  let lock = await acquireLock(context, client);
  try {
    return await work(async () => {
      if (lock.lost.aborted) {
        await lock.release();
        lock = await acquireLock(context, client);
      }
      await refuseDuringReboot(client);
    });
  } finally {
    await lock.release();
    // This fails if another command has the lock by now.
    await client.value(routes.variables.delete, { params: { path: machineLockPath } }).catch(() => {});
  }
}

async function acquireLock(context: CommandContext, client: ApiClient): Promise<HeldLock> {
  const Lock = { ID: '', TTL: lockTtlMs * 1e6, LockDelay: 1e9 };
  const body = { ...zero(Variable), Namespace: 'default', Path: machineLockPath, Lock };
  const isHeld = (error: unknown): boolean => error instanceof ApiError && error.status === 409;
  const onWait = (waits: number): void => {
    if (waits === 0)
      context.ui.output(
        '==> Waiting for the lock of another "serai machine" command, which expires if that was killed',
      );
  };

  const held = await retry(context, { everyMs: 2_000, forMs: 3 * lockTtlMs, when: isHeld, onWait }, () =>
    client.value(routes.variables.put, {
      params: { path: body.Path },
      query: { 'lock-acquire': true },
      body,
    }),
  ).catch((error: unknown) => {
    throw isHeld(error)
      ? new AppError('conflict', 'another "serai machine upgrade", "add" or "remove" is running')
      : error;
  });
  return holdVariableLock(context, { client }, { ...body, Lock: { ...Lock, ID: held.Lock?.ID ?? '' } });
}
