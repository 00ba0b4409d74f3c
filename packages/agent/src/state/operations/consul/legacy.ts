// SPDX-License-Identifier: MPL-2.0

import type { StateReader } from '../../reader.ts';
import type { CatalogServiceRow } from '../../tables/consul-rows.ts';

/** Returns a service's instances, oldest first. They stand in for the claims on its name, which Serai 0.2.0 did not store. */
export const legacyClaimants = (state: StateReader, name: string): CatalogServiceRow[] =>
  state
    .byIndex('catalogServices', 'name', name)
    .toSorted((a, b) => a.Service.CreateIndex - b.Service.CreateIndex);
