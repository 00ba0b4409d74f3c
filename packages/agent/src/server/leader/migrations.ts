// SPDX-License-Identifier: MPL-2.0
// Runs the state's migrations on a new leader, and raises the schema version once all servers are upgraded. The
// previous release ignores that version, and writes old forms whenever it leads, so each new leader repeats them.

import { currentSchemaVersion, migrations, raiseSchemaVersion, schemaVersion } from '#state';
import type { LeaderContext } from './context.ts';

/** Maximum number of a migration's writes that are queued at a time. */
const maxQueuedWrites = 256;

/** Converts the old forms in the state. It must finish before the leader serves a request or starts its duties. */
export async function migrateState(context: LeaderContext): Promise<void> {
  const { store, writes, keyring, log } = context;
  for (const { name, pending } of migrations) {
    const remaining = pending(store.snapshot());
    if (remaining.length > 0) log.info('migrating the state', { migration: name, writes: remaining.length });
    while (remaining.length > 0)
      await Promise.all(
        remaining.splice(0, maxQueuedWrites).map((write) => writes.write('migrate state', write)),
      );
  }
  await keyring.resealWithRootKey();
}

/** Raises the schema version if every server of the region knows it. Returns whether that remains to be done. */
export async function finishMigrations(context: LeaderContext): Promise<boolean> {
  const { store, writes, options, log } = context;
  if (schemaVersion(store.snapshot()) === currentSchemaVersion) return false;
  if (!(await areAllServersUpgraded(context))) return true;

  const { restoredIndex } = store;
  await migrateState(context);
  const { result: isRaised } = await writes.write('raise schema version', (tx) => {
    // A snapshot that was restored meanwhile gets its own turn.
    if (store.restoredIndex !== restoredIndex) return false;
    raiseSchemaVersion(tx, options.version.serai);
    return true;
  });
  if (isRaised) log.info('the state has a new schema version', { schema_version: currentSchemaVersion });
  return !isRaised;
}

/** Whether all servers know the current schema, including failed ones and members of etcd that gossip has not seen yet. */
async function areAllServersUpgraded({ servers, stateMembers, options }: LeaderContext): Promise<boolean> {
  const upgraded = servers.members.filter((peer) => (peer.schemaVersion ?? 0) >= currentSchemaVersion);
  if (upgraded.length < servers.members.length) return false;

  const ids = new Set([options.serverId, ...upgraded.map(({ id }) => id)]);
  const voters = (await stateMembers?.list()) ?? [];
  return voters.every(({ name }) => ids.has(name));
}
