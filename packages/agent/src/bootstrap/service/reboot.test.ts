// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rebootObstacle, SystemdRebooter } from './reboot.ts';
import { shutdownInhibitor } from './systemd.ts';

test("only root's main process of the enabled unit may reboot", async () => {
  const own = { pid: 7, uid: 0, invocationId: 'a1' };
  const unit = { MainPID: '7', InvocationID: 'a1', UnitFileState: 'enabled' };
  assert.equal(rebootObstacle(own, unit), '');
  assert.match(rebootObstacle({ ...own, uid: 1000 }, unit), /as root/);
  assert.match(rebootObstacle(own, { ...unit, UnitFileState: 'disabled' }), /would not start again/);
  assert.match(rebootObstacle(own, unit, ['VAULT_TOKEN']), /would lose VAULT_TOKEN: .*service\.env/);
  // A child of the agent, a process in another PID namespace, and one outside any unit.
  for (const other of [{ pid: 8 }, { invocationId: 'b2' }, { invocationId: undefined }])
    assert.match(rebootObstacle({ ...own, ...other }, unit), /does not run as the systemd unit/);

  assert.notEqual(await new SystemdRebooter().obstacle(), '');
});

test('only a program that blocks the shutdown delays a reboot', () => {
  const listing = (...all: unknown[][]): string => JSON.stringify({ type: 'a(ssssuu)', data: [all] });
  const waiting = ['shutdown', 'Unattended Upgrades Shutdown', 'Stop ongoing upgrades', 'delay', 0, 7];
  const apt = ['shutdown', 'APT', 'APT is installing or removing packages', 'block', 0, 8];
  assert.equal(shutdownInhibitor(''), '');
  assert.equal(shutdownInhibitor(listing(waiting, ['sleep', 'a', 'b', 'block', 0, 9])), '');
  assert.match(shutdownInhibitor(listing(waiting, apt)), /^APT blocks the reboot: APT is installing/);
});
