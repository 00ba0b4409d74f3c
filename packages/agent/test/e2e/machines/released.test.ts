// SPDX-License-Identifier: MPL-2.0
// The policies, tokens, mesh settings and projects of machines that 0.2.0 to 0.5.0 had stopped load without data loss.
// Their agents listen on the default ports, so each test needs its own machine. CI opens the machines of
// stored-machines.test.ts instead.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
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

function unpack(guide: GuideMachine, version: string): void {
  guide.ok(
    `tar xzf ${root}packages/agent/test/released/${version}/machine.tar.gz && mv var/lib/serai data && mv root/.config .`,
  );
  guide.ok(
    'sed -i "s#/var/lib/serai#$PWD/data#g" data/serai.hcl data/client/host-volumes.json .config/serai/context.json',
  );
}

test('all data from a 0.2.0 machine loads intact, and its snapshot restores', {
  skip: skipUnlessNightly() || skipWithoutMachines(),
}, async (t) => {
  const guide = await GuideMachine.boot(t);
  unpack(guide, '0.2.0');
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

test('all data from a 0.3.0 machine loads intact, and its snapshot restores', {
  skip: skipUnlessNightly() || skipWithoutMachines(),
}, async (t) => {
  const guide = await GuideMachine.boot(t);
  unpack(guide, '0.3.0');
  const ciToken = `-token=${/[\da-f-]{36}/.exec(guide.read('root/ci-token'))?.[0]}`;
  const assertWhole = (): void => {
    for (const [command, expected] of [
      ['job inspect shop', /"ingress\.host=/],
      ['var list', /nomad\/jobs\/shop/],
      ['mesh intentions', /allow/],
      ['notify list', /webhook/],
      [`acl token self ${ciToken}`, /^Type += client$/m],
    ] as const)
      assert.match(guide.ok(`nomad ${command}`), expected, command);
  };
  guide.ok('nomad up -data-dir="$PWD/data"');
  try {
    assertWhole();
    assert.equal(guide.ok('nomad ingress ca').trim(), guide.read('root/ingress-ca.pem').trim());
    guide.ok('nomad job stop -purge -detach shop');
    guide.ok('nomad operator snapshot restore root/state.snap');
    assertWhole();
  } finally {
    guide.shell('nomad down -stop-tasks');
  }
});

const projects = {
  '0.4.0': [['volume status', /598dd5d8 +default\/shop--data/]],
  '0.5.0': [
    ['volume status', /6e58b7e8 +default\/shop--data/],
    ['compose rollback -list -p shop', /^3 +rollback +current .*\n2 +release +successful .*\n1 +release /m],
  ],
} as const;

// The archives have neither the backup repository nor the image's base layer, which are too large.
for (const [version, own] of Object.entries(projects))
  test(`the Compose project of a ${version} machine loads with its secret, image, volume and backups`, {
    skip: skipUnlessNightly() || skipWithoutMachines(),
  }, async (t) => {
    const guide = await GuideMachine.boot(t);
    unpack(guide, version);
    guide.ok('nomad up -data-dir="$PWD/data"');
    try {
      for (const [command, expected] of [
        ['job inspect shop', /"Mode": "cluster"/],
        ['var get nomad/jobs/shop', /s3cret-canary/],
        ['image list', /shop.web/],
        ['backup list', /shop--data/],
        ...own,
      ] as const)
        assert.match(guide.shell(`nomad ${command}`).stdout, expected, command);
      assert.match(guide.ok('cat data/host_volumes/*/file'), /volume-canary/);
    } finally {
      guide.shell('nomad down -stop-tasks');
    }
  });
