// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientConfigs } from './client-config.ts';
import type { NomadInventory } from './inventory.ts';

/** Returns the notes, and the file of the only node, for one job with each of these tasks. */
function configFor(
  attributes: object,
  Namespace: string,
  tasks: readonly object[],
): { file: string; notes: string } {
  const nodes = [{ id: 'n', name: 'n', datacenter: 'dc1', pool: 'default', attributes }];
  const jobs = tasks.map((task, index) => ({
    ID: `j${index}`,
    Namespace,
    Datacenters: ['*'],
    TaskGroups: [{ Tasks: [task] }],
  }));
  const placements = new Map(jobs.map(({ ID }) => [`${Namespace}/${ID}`, new Set(['n'])]));
  const old = { nodes, jobs, placements } as unknown as NomadInventory;
  const { files, findings } = clientConfigs(old, { withConsul: false });
  return { file: files.get('n.hcl') ?? '', notes: findings.map(({ text }) => text).join('\n') };
}

test('a secret plugin is allowed for the namespaces and variables that jobs use', () => {
  const node = { 'plugins.secrets.files.version': '1.0.0' };
  const using = (Env: object): object[] => [
    { Driver: 'exec', Secrets: [{ Name: 's', Provider: 'files', Path: 'db', Env }] },
  ];
  const { file, notes } = configFor(node, 'prod', using({ REGION: 'x', 'A"}': 'y' }));
  assert.match(
    file,
    /secret_plugin "files" \{\s+allowed_namespaces = \["default","prod"\]\s+allowed_env += \["REGION"\]/,
  );
  assert.match(notes, /secret plugin.+prod\/j0/);
  assert.deepEqual(configFor(node, 'default', using({})), { file: '', notes: '' });
  assert.equal(configFor({}, 'prod', using({})).file, '');
});

test('the highest pids_limit above the default is allowed', () => {
  const node = { 'driver.docker': '1' };
  const tasks = (...limits: number[]): object[] =>
    limits.map((pids_limit) => ({ Driver: 'docker', Config: { image: 'a', pids_limit } }));
  assert.match(configFor(node, 'default', tasks(5000, 9000)).file, /pids_limit = 9000\n/);
  assert.match(configFor(node, 'default', tasks(-1, 9000)).file, /pids_limit = -1\n/);
  assert.equal(configFor(node, 'default', tasks(4096)).file, '');
  assert.equal(configFor({ ...node, 'driver.docker.pids.limit': '20000' }, 'default', tasks(9000)).file, '');
});

test('a client that has a Consul agent keeps it if jobs use Consul', () => {
  const node = { 'consul.version': '1.20.0' };
  const using = (Provider: string): object[] => [{ Driver: 'exec', Services: [{ Name: 'web', Provider }] }];
  assert.match(configFor(node, 'default', using('consul')).file, /^consul \{\}$/m);
  assert.equal(configFor(node, 'default', using('nomad')).file, '');
  assert.equal(configFor({}, 'default', using('consul')).file, '');
});

test('an allowlist of users includes root if another task on the node needs it', () => {
  const fileFor = (...tasks: object[]): string => configFor({ 'driver.exec': '1' }, 'default', tasks).file;
  const daemon = { Driver: 'exec', User: 'daemon', Config: { command: 'a' } };
  assert.match(fileFor(daemon), /"user.allowlist" = "daemon"\n/);
  for (const other of [{ User: 'root' }, { User: '', Config: { command: 'a', cap_add: ['chown'] } }])
    assert.match(fileFor(daemon, { ...daemon, ...other }), /"user.allowlist" = "root,0,daemon"\n/);
});
