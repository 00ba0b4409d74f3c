// SPDX-License-Identifier: MPL-2.0

import { claimServiceName } from '../operations/consul/service-index.ts';
import { type Migration, rowWrites } from './migration.ts';

/** Stores which namespaces use each service name, which Serai 0.2.0 did not. The oldest instance's comes first. */
export const serviceNameClaims: Migration = {
  name: 'service name claims',
  pending: (state) =>
    rowWrites(
      state,
      'serviceIndexes',
      ({ Name, Claims }) => Name !== '' && !Claims,
      (tx, { Name }) => {
        const instances = tx.byIndex('catalogServices', 'name', Name);
        for (const row of instances.toSorted((a, b) => a.Service.CreateIndex - b.Service.CreateIndex))
          claimServiceName(tx, row);
      },
    ),
};
