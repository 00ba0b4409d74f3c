// SPDX-License-Identifier: MPL-2.0
// Announces the reset of a server that has no node to announce it.

import { make, ServerJoin_Reset } from '@serai/api';
import { AppError } from '#base';
import type { Server } from '#server';
import { findCertSubject } from '#state';

/** Timeout for the announcement, in milliseconds. After it, the agent stops or starts anyway. */
const timeoutMs = 10_000;

/** Stores whether this server's machine is being reset, unless the state has that already. A failure is only logged. */
export async function setResetNotice(server: Server, IsResetting: boolean): Promise<void> {
  const { options, store, log } = server.context;
  const holder = findCertSubject(store.snapshot(), 'server', options.serverId);
  if (!holder || (holder.IsResetting ?? false) === IsResetting) return;
  const args = { ServerID: options.serverId, IsResetting, Region: options.region };
  const caller = server.localCaller();
  try {
    await caller.call(ServerJoin_Reset, make(ServerJoin_Reset.request, args), { timeoutMs });
  } catch (error) {
    log.warn('failed to report whether this machine is being reset', {
      reason: AppError.from(error).message,
    });
  } finally {
    await caller.stop();
  }
}
