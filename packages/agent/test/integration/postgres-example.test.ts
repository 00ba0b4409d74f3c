// SPDX-License-Identifier: MPL-2.0
// Starts examples/postgres as a rehearsal does, in namespaces of its own.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { recipeScript } from '#backup';

const bin = globSync('/usr/lib/postgresql/*/bin/postgres')
  .sort()
  .at(-1)
  ?.replace(/\/postgres$/, '');
const isolation = ['--mount', '--net', '--pid', '--ipc', '--fork', '--kill-child'];
const canRun = bin && spawnSync('unshare', [...isolation, 'true']).status === 0;

const prepare = `mount -t tmpfs data /var/lib/postgresql; mount -t tmpfs run /run; ip link set lo up
install -d -o postgres /var/lib/postgresql/data /run/postgresql; cp start-member /run; cd /
exec setpriv --reuid=postgres --regid=postgres --clear-groups sh -ec "$0"`;

const measure = `/run/start-member >/dev/null 2>&1 &
until pg_isready -q; do kill -0 $!; sleep 0.1; done
pg_dumpall | wc -c
psql -qc "ALTER ROLE postgres PASSWORD 'of-patroni'; ALTER ROLE replicator PASSWORD 'of-patroni'"
pg_dumpall | wc -c
sh -efc "$FACTS"`;

test("a rehearsal's copy of a new database dumps as much as a member, and states its facts", {
  skip: !canRun && 'needs root and the PostgreSQL server',
}, () => {
  const block = { Recipe: 'postgres', DumpCommand: ['pg_dumpall'], RestoreCommand: ['load-dump'] };
  const FACTS = recipeScript(block, 'facts')?.[2] ?? '';
  const output = execFileSync('unshare', [...isolation, 'sh', '-ec', prepare, measure], {
    cwd: join(import.meta.dirname, '../../../../examples/postgres'),
    env: { PATH: `${bin}:/usr/sbin:/usr/bin:/sbin:/bin`, SERAI_REHEARSAL: '1', FACTS },
    encoding: 'utf8',
    timeout: 120_000,
    killSignal: 'SIGKILL',
  });
  const [ofCopy, ofMember] = output.split('\n');
  assert.equal(ofCopy, ofMember);
  assert.match(output, /^role replicator\|1\|$/m);
});
