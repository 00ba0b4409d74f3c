// SPDX-License-Identifier: MPL-2.0
// A node's part in loading a dump, with a stand-in for restic and for the task's commands.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { BackupFrame, make, TaskBackup } from '@serai/api';
import { Restic } from '#backup';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import { skip, testNode } from './node.ts';

const commit = [make(BackupFrame, { Signal: 'commit' })];

/** Returns a node whose backups hold `dump`. Each command of its task prints the result of `run`. */
function nodeWith(t: TestContext, dump: string, run: (script: string) => Promise<string>) {
  t.mock.method(Restic.prototype, 'readDump', (...[, , { onOutput }]: Parameters<Restic['readDump']>) =>
    onOutput?.(Buffer.from(dump)),
  );
  const exec = async ({ command }: { readonly command: readonly string[] }) => {
    const output = run(command.join(' '));
    return {
      stdin: new PassThrough().resume(),
      stdout: Readable.from([output.then((text) => Buffer.from(text))]),
      stderr: new PassThrough(),
      wait: () => output.then(() => ({ exitCode: 0 })),
      kill: () => {},
    };
  };
  const task = mockTask({
    Name: 'db',
    Driver: 'docker',
    Config: { mount: [{ type: 'volume', source: 'db', target: '/data' }] },
    Backup: make(TaskBackup, { Mode: 'dump', Recipe: 'mysql' }),
  });
  const Job = mockJob({ TaskGroups: [mockTaskGroup({ Name: 'db', Tasks: [task] })] });
  const alloc = { Name: 'db[0]', Namespace: '', TaskGroup: 'db', Job };
  const tasks = new Map([['db', { name: 'db', isRunning: true, exec }]]);
  return testNode(t, { runners: () => [{ alloc, tasks } as never] });
}

test("a load ends before its database fills the volume's disk", { skip }, async (t) => {
  const node = nodeWith(t, 'rows', () => {
    writeFileSync(join(node.path, 'index'), Buffer.alloc(10_200 * 1024));
    return new Promise(() => {});
  });
  node.sh(`mount -t tmpfs -o size=10m volume ${node.path}`);
  using _mounted = { [Symbol.dispose]: () => void node.sh(`umount -l ${node.path}`) };
  const { outcome } = await node.run({ Action: 'load' }, commit, AbortSignal.timeout(20_000));
  assert.equal(outcome, 'disk-full');
});

test("a dump without the target's database is refused before the volume is emptied", { skip }, async (t) => {
  let own = 'shop_staging';
  const node = nodeWith(t, '\nUSE `shop`;\n', async (script) =>
    script.includes('MYSQL_DATABASE') ? `USE \`${own}\`;\n` : '',
  );
  const { error, frames } = await node.run({ Action: 'seed' }, commit);
  assert.match(error, /the dump lacks the database/);
  assert.ok(frames.every(({ Signal }) => Signal !== 'staged'));

  own = 'shop';
  assert.equal((await node.run({ Action: 'seed' }, commit)).error, '');
});
