// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { digestOf } from '#testing';
import { manifestUrl } from './registry-probe.ts';

test("Docker Hub's short names are expanded, and a digest overrides a tag", () => {
  const hub = 'https://registry-1.docker.io/v2';
  for (const image of ['redis', 'docker.io/redis', 'index.docker.io/library/redis:latest'])
    assert.equal(manifestUrl('docker.io', image), `${hub}/library/redis/manifests/latest`);
  assert.equal(manifestUrl('docker.io', 'team/app:1.2'), `${hub}/team/app/manifests/1.2`);
  const digest = digestOf('one');
  assert.equal(
    manifestUrl('host:5000', `host:5000/app:1@${digest}`),
    `https://host:5000/v2/app/manifests/${digest}`,
  );
});
