// SPDX-License-Identifier: MPL-2.0
// State operations for prepared queries, and their lookup by name.

import type { PreparedQuery } from '@serai/api';
import { rejected500 } from '#base';
import type { StateReader } from '../../reader.ts';
import type { Tx } from '../../tx.ts';

/** Creates or updates a prepared query. @throws AppError if another query has the name or its session does not exist */
export function putQuery(tx: Tx, query: PreparedQuery): void {
  const existing = tx.get('preparedQueries', query.ID);
  if (query.Session !== '' && !tx.get('catalogSessions', query.Session))
    throw rejected500(`invalid session ${JSON.stringify(query.Session)}`);
  // A query needs nothing but a session, and would escape the job's limits.
  if (tx.get('catalogSessions', query.Session)?.Job)
    throw rejected500("a job's own session can't hold a prepared query");
  const isTemplate = query.Template.Type !== '';
  if (query.Name !== '' || isTemplate) {
    const others = isTemplate
      ? tx.byIndex('preparedQueries', 'template', 'yes').filter(({ Name }) => Name === query.Name)
      : tx
          .byIndex('preparedQueries', 'name', query.Name.toLowerCase())
          .filter(({ Template }) => Template.Type === '');
    if (others.some(({ ID }) => ID !== query.ID))
      throw rejected500(
        isTemplate
          ? `query template with prefix '${query.Name}' already exists`
          : `name '${query.Name}' aliases an existing query name`,
      );
    if (tx.get('preparedQueries', query.Name))
      throw rejected500(`name '${query.Name}' aliases an existing query ID`);
  }
  tx.put('preparedQueries', {
    ...query,
    CreateIndex: existing?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  });
}

/** Deletes a prepared query. */
export function deleteQuery(tx: Tx, id: string): void {
  tx.delete('preparedQueries', id);
}

/** Finds a prepared query by ID, then by name, then as the template whose name is the longest prefix. */
export function findQuery(state: StateReader, nameOrId: string): PreparedQuery | undefined {
  const byId = state.get('preparedQueries', nameOrId);
  if (byId) return byId;
  const name = nameOrId.toLowerCase();
  const named = state.byIndex('preparedQueries', 'name', name).find(({ Template }) => Template.Type === '');
  if (named) return named;
  return state
    .byIndex('preparedQueries', 'template', 'yes')
    .filter(({ Name }) => name.startsWith(Name.toLowerCase()))
    .sort((a, b) => b.Name.length - a.Name.length)[0];
}
