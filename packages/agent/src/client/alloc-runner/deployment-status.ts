// SPDX-License-Identifier: MPL-2.0
// The deployment status that a client reports for an allocation. Pure.

import type { Allocation, AllocDeploymentStatus } from '@serai/api';

/**
 * Returns an allocation's deployment status after an update from the servers. A new deployment resets it, and the
 * servers decide the canary flag.
 */
export function deploymentStatusAfterUpdate(
  known: AllocDeploymentStatus | null,
  { before, now }: { readonly before: Allocation; readonly now: Allocation },
): AllocDeploymentStatus | null {
  const fromServer = now.DeploymentStatus;
  if (now.DeploymentID !== before.DeploymentID) return fromServer;
  return known && fromServer ? { ...known, Canary: fromServer.Canary } : known;
}

/** Returns an allocation's deployment status with its health set. */
export function withHealth(
  known: AllocDeploymentStatus | null,
  {
    alloc,
    healthy,
    nowIso,
  }: { readonly alloc: Allocation; readonly healthy: boolean; readonly nowIso: string },
): AllocDeploymentStatus {
  return {
    Healthy: healthy,
    Timestamp: nowIso,
    Canary: known?.Canary ?? alloc.DeploymentStatus?.Canary ?? false,
    ModifyIndex: known?.ModifyIndex ?? 0,
  };
}
