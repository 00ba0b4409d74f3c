// SPDX-License-Identifier: MPL-2.0
// Whether the servers can spare one of them for a restart. Pure.

import type { ServerHealth } from '@serai/api';

/** Whether the others keep the quorum. One or two servers accept its loss, as long as no other is unhealthy. */
export function canSpareServer(
  servers: readonly Pick<ServerHealth, 'ID' | 'Healthy'>[],
  id: string,
  voters: number = servers.length,
): boolean {
  const healthyOthers = servers.filter(({ ID, Healthy }) => Healthy && ID !== id).length;
  return healthyOthers > voters / 2 || healthyOthers === voters - 1;
}
