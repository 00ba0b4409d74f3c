// SPDX-License-Identifier: MPL-2.0

import { after, describe, test } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { isInDockerBox } from '../integration/docker/docker-box.ts';
import {
  checkDeclaredMounts,
  checkFullNode,
  checkHooks,
  checkPrivateInputs,
  checkWritableMounts,
} from './compose-keys/default-node.ts';
import { compareBuilds, compareContainers, compareSchema } from './compose-keys/peer.ts';
import { ComposeMachine } from './stage/compose-machine.ts';
import { peerProgram } from './stage/peers.ts';

if (isInDockerBox(import.meta.filename)) {
  const machine = await ComposeMachine.start({ isDefault: true });
  after(() => machine.stop());
  const skip =
    !(peerProgram('docker-compose') && peerProgram('docker-buildx')) &&
    'needs docker-compose and docker-buildx';
  describe('on a default node', { concurrency: true }, () => {
    test('writable mounts keep their data and get changes, and projects share a named volume', () =>
      checkWritableMounts(machine));
    test('a mount gets the files that its service has not written, also if it started empty', () =>
      checkDeclaredMounts(machine));
    test('a hook runs with its own settings, and fails a release if it fails', () => checkHooks(machine));
    test("a private image and build secrets work with the deployer's login alone", { skip }, () =>
      checkPrivateInputs(machine),
    );
  });
  describe('beside Docker Compose', { skip: skipUnlessNightly() || skip }, () => {
    test('the recorded keys are those of its schema', compareSchema);
    test('a build has the same definition', () => compareBuilds(machine));
    test('containers have the same settings, and observe the same', () => compareContainers(machine));
  });
  // Alone, since it takes the node's memory.
  test('a service stops first if its node has no capacity for a second instance', () =>
    checkFullNode(machine));
}
