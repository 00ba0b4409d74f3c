// SPDX-License-Identifier: MPL-2.0
// What each destructive command destroys. Its guard follows from this table, and `test/arch/destructive.test.ts` fails
// for a command that is neither here nor declared harmless there.

/** The loss that a command names. */
export interface Loss {
  /** Follows "This". */
  readonly effect: string;
  /** The flag without which nothing is lost. */
  readonly flag?: string;
  /** Whether the command line already says all of it, so that scripts get no warning. */
  readonly isEvident: boolean;
}

const named = (effect: string, flag?: string): Loss => ({ effect, isEvident: true, ...(flag && { flag }) });
const wide = (effect: string, flag?: string): Loss => ({ ...named(effect, flag), isEvident: false });

/** A command with `computed` looks up the loss, and gets consent itself, usually through `guard.ts`. */
// biome-ignore format: one row per line
export const destructiveCommands: Readonly<Record<string, Loss | 'computed'>> = {
  'acl auth-method create': 'computed',
  'acl auth-method delete': 'computed',
  'acl binding-rule delete': 'computed',
  'acl policy apply': 'computed',
  'acl policy create': 'computed',
  'acl policy delete': 'computed',
  'acl role create': 'computed',
  'acl role delete': 'computed',
  'acl token delete': 'computed',
  'acl token rotate': 'computed',
  apply: 'computed',
  'backup dismiss': 'computed',
  'backup seed': 'computed',
  'backup setup': 'computed',
  'ca rotate': wide('locks out the machines and CLIs that still have a certificate of the old root', 'force'),
  'cert revoke': named('revokes the certificate for good'),
  'compose down': 'computed',
  'compose restart': 'computed',
  'compose rm': 'computed',
  'compose rollback': 'computed',
  'compose stop': 'computed',
  'consul acl auth-method delete': named('deletes the auth method with its binding rules and tokens'),
  'consul acl binding-rule delete': named('deletes the binding rule'),
  'consul acl policy delete': named('deletes the policy'),
  'consul acl role delete': named('deletes the role'),
  'consul acl token delete': named('deletes the token'),
  'consul config delete': named('deletes the configuration entry with its intentions'),
  'consul intention delete': named('deletes the intention'),
  'consul kv delete': named('permanently deletes the key, or with -recurse every key with that prefix'),
  'consul operator raft remove-peer': named('removes the server from the cluster'),
  'consul snapshot restore': wide('discards all changes since the snapshot was saved'),
  down: named('takes this machine out of the cluster', 'leave'),
  'eval delete': 'computed',
  'git accept': named('releases a commit that removes services, leaves data behind or undoes a rollback'),
  'git create': named('lets each sync delete the objects whose files are removed', 'prune'),
  'git delete': named('deletes the Git source with its credentials'),
  'git update': named('lets each sync delete the objects whose files are removed', 'prune'),
  'image delete': named('permanently deletes the image'),
  'import nomad': 'computed',
  'ingress certificate delete': named('deletes the certificate and its key'),
  'ingress configure': 'computed',
  'ingress release': named('removes the reservation'),
  'ingress reserve': 'computed',
  'job scale': 'computed',
  'job stop': 'computed',
  'machine reboot': 'computed',
  'mesh ca rotate': wide('drops the old roots, and closes all mesh connections', 'force'),
  'mesh remove': named('deletes the intention'),
  'machine remove': 'computed',
  'namespace apply': 'computed',
  'namespace delete': 'computed',
  'node drain': 'computed',
  'node pool delete': 'computed',
  'node remove': 'computed',
  'node revoke': 'computed',
  'notify delete': named('deletes the notification target with its credentials'),
  'operator gossip keyring rotate': 'computed',
  'operator raft remove-peer': named('removes the server from the cluster'),
  'operator rebalance': 'computed',
  'operator root keyring remove': named('permanently deletes the root key'),
  'operator snapshot restore': 'computed',
  'quota delete': named('deletes the quota'),
  reset: 'computed',
  restore: 'computed',
  'sentinel apply': 'computed',
  'sentinel delete': named('deletes the policy, and lifts its restrictions'),
  'server recover-state': 'computed',
  'setup consul': 'computed',
  'setup vault': 'computed',
  'system gc': named('deletes the stopped and finished jobs with their history, and the nodes that are down'),
  up: 'computed',
  'var purge': 'computed',
  'var put': 'computed',
  'vault setup': 'computed',
  'volume create': 'computed',
  'volume delete': 'computed',
  'volume deregister': wide('deregisters the volume even if it is in use, without detaching it', 'force'),
  'volume restore': 'computed',
  'volume snapshot delete': named('permanently deletes the snapshot'),
};
