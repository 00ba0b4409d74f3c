// SPDX-License-Identifier: MPL-2.0
// Decides whether a deployment only waits for its manual promotion.

import type { AllocListStub, Deployment } from '@serai/api';

/** Whether all canaries are healthy and require manual promotion. `allocations` is called only if the counts allow it. */
export async function waitsForPromotion(
  { TaskGroups }: Pick<Deployment, 'TaskGroups'>,
  allocations: () => Promise<readonly Pick<AllocListStub, 'ID' | 'DeploymentStatus'>[]>,
): Promise<boolean> {
  const open = Object.values(TaskGroups ?? {}).filter((g) => g.DesiredCanaries > 0 && !g.Promoted);
  if (open.length === 0 || open.some((g) => g.AutoPromote || g.HealthyAllocs < g.DesiredCanaries))
    return false;
  // HealthyAllocs also counts allocations that were updated in place, as after a revert during a rollout.
  const healthy = new Set(
    (await allocations()).flatMap(({ ID, DeploymentStatus }) => (DeploymentStatus?.Healthy ? ID : [])),
  );
  return open.every(
    (g) => (g.PlacedCanaries ?? []).filter((id) => healthy.has(id)).length >= g.DesiredCanaries,
  );
}
