// SPDX-License-Identifier: MPL-2.0
// Up to Serai 0.6.0, confined jobs could use raw_exec in any namespace that did not deny it.

import { make, type Namespace, NamespaceCapabilities } from '@serai/api';
import { allowsDriver, driversWithRawExec, grantsRawExec, usesRawExec } from '#model';
import { firstSchemaVersion } from '../tables/schema.ts';
import { type Migration, rowWrites, schemaVersion } from './migration.ts';

/** Grants `raw_exec` to the namespaces with such jobs. It ends with the upgrade, so that an operator can withdraw the grant. */
export const rawExecGrants: Migration = {
  name: 'raw_exec grants',
  pending: (state) => {
    if (schemaVersion(state) > firstSchemaVersion) return [];
    const using = new Set<string>();
    for (const { Job } of state.list('jobVersions'))
      if (Job.ConfinedAs && usesRawExec(Job)) using.add(Job.Namespace);
    const lacksGrant = (row: Namespace): boolean =>
      using.has(row.Name) && allowsDriver(row, 'raw_exec') && !grantsRawExec(row);

    return rowWrites(state, 'namespaces', lacksGrant, (tx, row) => {
      const EnabledTaskDrivers = driversWithRawExec(row);
      const Capabilities = make(NamespaceCapabilities, { ...row.Capabilities, EnabledTaskDrivers });
      tx.put('namespaces', { ...row, Capabilities, ModifyIndex: tx.index });
    });
  },
};
