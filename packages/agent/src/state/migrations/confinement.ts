// SPDX-License-Identifier: MPL-2.0
// Regions that Serai 0.4.0 or earlier created, or into which 0.6.0 or earlier imported Nomad's settings, lack those
// that confine tenants.

import type { ConfinementSetting } from '#model';
import { schedulerConfigKey } from '../tables/keys.ts';
import type { Tx } from '../tx.ts';

/**
 * Turns on tenant and network confinement unless an operator has set them, and exempts the existing namespaces from the one
 * that was off. The previous release would ignore the exemptions, so this must wait until all servers are upgraded.
 */
export function confineNewNamespaces(tx: Tx): void {
  const config = tx.get('schedulerConfig', schedulerConfigKey);
  if (!config) return;
  const isTenantsSet = typeof config.ConfineTenants === 'boolean';
  if (isTenantsSet && typeof config.ConfineNetwork === 'boolean') return;

  const exemptFrom: ConfinementSetting = isTenantsSet ? 'confine-network' : 'confine-tenants';
  // Oversubscription is always stored, so only a row that was never changed shows that nobody chose it.
  const isUntouched = !isTenantsSet && config.ModifyIndex === config.CreateIndex;
  tx.put('schedulerConfig', {
    ...config,
    ConfineTenants: config.ConfineTenants ?? true,
    ConfineNetwork: config.ConfineNetwork ?? true,
    MemoryOversubscriptionEnabled: config.MemoryOversubscriptionEnabled || isUntouched,
    ExemptNamespaces: Object.fromEntries(tx.list('namespaces').map(({ Name }) => [Name, exemptFrom])),
    ModifyIndex: tx.index,
  });
}
