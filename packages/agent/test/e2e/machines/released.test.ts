// SPDX-License-Identifier: MPL-2.0
// The data directory, CLI context and snapshot written by 0.2.0 load without data loss. Its agent listens on the
// default ports, so the test needs its own machine.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { root } from '../stage/program.ts';
import { GuideMachine } from './stage/guide.ts';
import { skipWithoutMachines } from './stage/machine.ts';

const stored: readonly (readonly [command: string, expected: RegExp])[] = [
  ['job status -namespace=payments', /nightly +batch\/periodic/],
  ['job status web', /^Type += service$/m],
  ['var get nomad/jobs/web', /"password": "s3cret-canary"/],
  ['acl role list', /payers .*pay/],
  ['acl token list', /ci +client/],
  ['sentinel list', /low-priority +submit-job +hard-mandatory/],
  ['volume status', /b6b1c59d +kept/],
  ['consul kv get app/colour', /^teal-canary$/m],
  ['consul catalog services', /^printer$/m],
  ['consul acl policy list', /^readers:$/m],
];

test('all data from a 0.2.0 machine loads intact, and its snapshot restores', {
  skip: skipWithoutMachines(),
}, async (t) => {
  const guide = await GuideMachine.boot(t);
  guide.ok(
    `tar xzf ${root}packages/agent/test/released/0.2.0/machine.tar.gz && mv var/lib/serai data && mv root/.config .`,
  );
  guide.ok(
    'sed -i "s#/var/lib/serai#$PWD/data#g" data/serai.hcl data/client/host-volumes.json .config/serai/context.json',
  );
  const env = { CONSUL_HTTP_TOKEN: guide.read('.config/serai/token').trim() };
  const assertWhole = (): void => {
    for (const [command, expected] of stored)
      assert.match(guide.ok(`nomad ${command}`, env), expected, command);
  };
  guide.ok('nomad up -data-dir="$PWD/data"');
  try {
    assertWhole();
    assert.match(guide.ok('cat data/host_volumes/*/file'), /volume-canary/);
    assert.match(guide.shell('nomad audit posture').stdout, /tenant-raw-exec: namespace payments/);
    guide.ok('nomad var purge nomad/jobs/web && nomad consul kv delete app/colour', env);
    guide.ok('nomad operator snapshot restore root/state.snap');
    assertWhole();
  } finally {
    guide.shell('nomad down -stop-tasks');
  }
});
