// SPDX-License-Identifier: MPL-2.0
// Data stored by a released version loads completely: its data directory, its etcd state and its snapshot. All three
// contain the same cluster (../released).

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { withoutEtcd } from '../fixtures/engine/test-etcd.ts';
import { unmountBelow } from './stage/mounts.ts';
import { endProcessesOf } from './stage/processes.ts';
import { type Result, root, runProgram } from './stage/program.ts';

const stored = join(root, 'packages/agent/test/released/0.1.0');

/** The machine on which the old version ran, restored at a different path and address. */
class OldMachine {
  readonly directory = mkdtempSync(join(tmpdir(), 'serai-old-'));
  readonly data = join(this.directory, 'data');

  constructor(t: TestContext) {
    this.unpack('data.tar.gz');
    const config = join(this.data, 'serai.hcl');
    const address = `127.${randomInt(1, 255)}.${randomInt(0, 255)}.${randomInt(1, 255)}`;
    const text = readFileSync(config, 'utf8').replaceAll('/tmp/h/fix', this.directory);
    writeFileSync(config, text.replaceAll('127.0.0.1', address));
    t.after(async () => {
      await this.serai('down -stop-tasks');
      const left = await endProcessesOf(this.directory);
      unmountBelow(this.directory);
      rmSync(this.directory, { recursive: true, force: true, maxRetries: 10 });
      assert.deepEqual(left, [], 'processes were left behind');
    });
  }

  unpack(name: string): void {
    execFileSync('tar', ['xzf', join(stored, name), '-C', this.directory]);
  }

  serai(line: string): Promise<Result> {
    const [command = '', ...rest] = line.split(' ');
    const place = /^(up|down)$/.test(command) ? [`-data-dir=${this.data}`] : [];
    return runProgram([command, ...place, ...rest], {
      env: { HOME: join(this.directory, 'home') },
      cwd: this.directory,
    });
  }

  async ok(line: string): Promise<string> {
    const result = await this.serai(line);
    assert.equal(result.code, 0, `serai ${line}:\n${result.stdout}${result.stderr}`);
    return result.stdout;
  }
}

async function isWhole(machine: OldMachine): Promise<void> {
  const facts: readonly (readonly [string, RegExp])[] = [
    ['job status web', /^Type += service$/m],
    ['job status resize', /parameterized/i],
    ['job history -p web', /Version/],
    ['var get secret/db', /"password": "s3cret-canary"/],
    ['acl policy info pay', /pay/],
    ['acl role list', /payers .*pay/],
    ['acl token list', /ci +client/],
    ['quota status small', /small/],
    ['node pool info gpu', /gpu/],
    ['namespace status payments', /payments/],
    ['node status', /27f0373e/],
  ];
  for (const [line, expected] of facts) assert.match(await machine.ok(line), expected, line);
}

test('a 0.1.0 data directory loads intact, and restoring its snapshot reverts later changes', async (t) => {
  const machine = new OldMachine(t);
  await machine.ok('up');
  await isWhole(machine);
  await machine.ok('var purge secret/db');
  await machine.ok('acl policy delete pay');
  await machine.ok('operator snapshot restore state.snap');
  await isWhole(machine);
});

test('a 0.1.0 state in etcd loads intact', { skip: withoutEtcd }, async (t) => {
  const machine = new OldMachine(t);
  rmSync(join(machine.data, 'server/state'), { recursive: true });
  machine.unpack('etcd.tar.gz');
  await machine.ok('up');
  await isWhole(machine);
});
