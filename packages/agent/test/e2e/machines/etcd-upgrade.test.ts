// SPDX-License-Identifier: MPL-2.0
// The etcd versions that the packages contain, and the upgrade to them from the distribution's.

import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, type TestContext, test } from 'node:test';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { root, runProgram, waitTimeoutMs } from '../stage/program.ts';
import { shippedDirectory, useDistributionEtcd, withoutShipped } from '../stage/shipped.ts';
import { lanOf } from './stage/lan.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import type { MachineUser } from './stage/machine-user.ts';

describe('bundled etcd', { skip: withoutShipped || skipWithoutMachines() }, () => {
  let copies = '';
  before(() => {
    copies = mkdtempSync(join(tmpdir(), 'serai-bundled-'));
  });
  after(() => rmSync(copies, { recursive: true }));

  /** Forms three servers from a copy of this checkout's build. `install` adds the bundled etcd to that copy. */
  async function cluster(t: TestContext, isInstalled: boolean) {
    useDistributionEtcd(t);
    const copy = mkdtempSync(join(copies, 'copy-'));
    for (const name of ['serai', 'dist']) cpSync(join(root, name), join(copy, name), { recursive: true });
    symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'));
    const install = (): void => symlinkSync(join(shippedDirectory, 'etcd'), join(copy, 'etcd'));
    if (isInstalled) install();
    const serai = ({ home, machine }: MachineUser, args: readonly string[]) =>
      runProgram(args, {
        env: { HOME: home },
        cwd: home,
        enter: [...machine.enter(), 'env', '-C', home],
        program: join(copy, 'serai'),
        timeoutMs: 3 * waitTimeoutMs,
      });
    const ok = async (on: MachineUser, args: readonly string[]): Promise<string> => {
      const { code, stdout, stderr } = await serai(on, args);
      assert.equal(code, 0, stdout + stderr);
      return stdout;
    };
    const { bootUser: boot } = await lanOf(t);
    const a = await boot('a', '10.77.0.1');
    const b = await boot('b', '10.77.0.2');
    const c = await boot('c', '10.77.0.3');
    await ok(a, ['up', '-no-client', ...a.place()]);
    await ok(a, ['var', 'put', 'kept', 'value=before']);
    for (const next of [b, c]) {
      const token = /serai-1-server-\S+/.exec(await ok(a, ['join-token', 'create', '-role=server']))?.[0];
      await ok(next, ['join', '-server', '-no-client', ...next.place(), `${token}@${a.address}`]);
    }
    return { a, b, install, serai, ok };
  }

  test('a new cluster runs the newest bundled version', async (t) => {
    const { a, ok } = await cluster(t, true);
    const status = await ok(a, ['operator', 'etcd', 'status']);
    assert.equal(status.match(/ 3\.6\.\d+ +package /g)?.length, 3, status);
    assert.doesNotMatch(status, /upgrades to/);
  });

  test("a cluster keeps the host's etcd until one command upgrades it", {
    skip: skipUnlessNightly(),
  }, async (t) => {
    const { a, b, install, serai, ok } = await cluster(t, false);
    assert.match((await serai(a, ['operator', 'etcd', 'upgrade'])).stderr, /has no bundled etcd/);
    install();
    const restart = async (): Promise<string> => {
      await ok(b, ['down', `-data-dir=${b.data}`]);
      assert.match((await serai(a, ['operator', 'etcd', 'upgrade'])).stderr, /can't be upgraded now/);
      await ok(b, ['up', `-data-dir=${b.data}`]);
      return await ok(a, ['operator', 'etcd', 'status']);
    };
    assert.equal((await restart()).match(/ host /g)?.length, 3);

    assert.match(
      await ok(a, ['operator', 'etcd', 'upgrade']),
      /to 3\.5\..*to 3\.6\..*All servers run etcd 3\.6/s,
    );
    assert.ok(readdirSync(a.home).some((name) => name.startsWith('serai-before-etcd-upgrade')));
    assert.equal((await restart()).match(/ 3\.6\.\d+ +package /g)?.length, 3);
    assert.match(await ok(a, ['var', 'get', 'kept']), /before/);
  });
});
