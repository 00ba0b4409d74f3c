// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  capabilityAttributes,
  firstRelease,
  nodeSupports,
  predates,
  releaseBefore,
} from './agent-capabilities.ts';

const nodeOf = (version: string) => ({ Attributes: { 'serai.version': version } });

test('patches and prereleases count as their minor release, and unknown versions as newer', () => {
  for (const version of ['0.1.0', '0.4.0', '0.4.9', '0.4.0-rc1'])
    assert.equal(nodeSupports(nodeOf(version), 'hostTemplates'), false, version);
  for (const version of ['0.5.0-rc1', '0.5.0', '0.10.0', '0.40.0', '1.0.0', 'dev'])
    assert.equal(nodeSupports(nodeOf(version), 'hostTemplates'), true, version);
});

test('a Nomad agent has no capability, but is not an older release of Serai', () => {
  assert.equal(nodeSupports({ Attributes: { 'nomad.version': '1.11.3' } }, 'confinement'), false);
  assert.equal(predates(undefined, 'confinement'), false);
});

test('a capability with an attribute does not follow from the version', () => {
  assert.equal(nodeSupports(nodeOf('0.6.0'), 'attach'), false);
  assert.equal(nodeSupports({ Attributes: capabilityAttributes('attach') }, 'attach'), true);
});

test('the attributes are those that servers of 0.5.0 read', () => {
  assert.deepEqual(
    capabilityAttributes(
      'rollingRestarts',
      'releases',
      'confinedRawExec',
      'handover',
      'attach',
      'volumeSeeds',
    ),
    {
      'serai.rolling_restart': 'true',
      'serai.releases': 'true',
      'driver.raw_exec.confines': 'true',
      'serai.handover': 'true',
      'serai.attach': 'true',
      'serai.volume_seeds': 'true',
    },
  );
});

test('a message can name the releases on both sides of a capability', () => {
  assert.equal(releaseBefore('operations'), '0.4.0');
  assert.equal(firstRelease('operations'), '0.5.0');
});
