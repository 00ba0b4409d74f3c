// SPDX-License-Identifier: MPL-2.0
// Tests dynamic host volumes with real directories and a real plugin executable.

import assert from 'node:assert/strict';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { make, NodeVolumeOrder } from '@serai/api';
import { nullLogger, systemClock } from '#base';
import { Supervisor } from '#supervisor';
import { systemHost } from '../../../src/client/host/system-host.ts';
import { openHostVolumes } from '../../../src/client/volumes/open.ts';
import type { HostVolumes } from '../../../src/volumes/host/host-volumes.ts';

const plugin = `#!/bin/sh
set -eu
path="\${DHV_VOLUMES_DIR:-}/\${DHV_VOLUME_NAME:-}"
case "$1" in
  fingerprint) echo '{"version": "1.2.3"}' ;;
  create)
    mkdir -p "$path"
    echo "$DHV_PARAMETERS $DHV_CAPACITY_MIN_BYTES" >> "$path/calls"
    [ "$DHV_VOLUME_NAME" != bad ] || { echo 'no room' >&2; exit 3; }
    echo "{\\"path\\": \\"$path\\", \\"bytes\\": 42}" ;;
  delete) rm -r "\${DHV_CREATED_PATH:-$path}" ;;
esac
`;

const ids = ['1', '2', '3'].map((digit) => `${digit.repeat(8)}-0000-4000-8000-000000000000`);
const order = (fields: Partial<Parameters<HostVolumes['put']>[0]>) =>
  make(NodeVolumeOrder, { ID: ids[0] ?? '', Name: 'data', PluginID: 'mkdir', ...fields });

async function open(
  t: TestContext,
  root = mkdtempSync(join(tmpdir(), 'serai-volumes-')),
  hostVolumesDir = '',
) {
  t.after(() => rmSync(root, { recursive: true, force: true, maxRetries: 10 }));
  const stateDir = join(root, 'client');
  mkdirSync(stateDir, { recursive: true });
  mkdirSync(join(root, 'host_volume_plugins'), { recursive: true });
  writeFileSync(join(root, 'host_volume_plugins/custom'), plugin);
  writeFileSync(join(root, 'host_volume_plugins/notes.txt'), 'no program');
  chmodSync(join(root, 'host_volume_plugins/custom'), 0o755);
  const clock = systemClock;
  const log = nullLogger;
  const volumes = openHostVolumes(
    {
      hostVolumes: { fixed: { path: root, readOnly: false } },
      hostVolumesDir,
      hostVolumePluginDir: '',
      allocDir: join(root, 'alloc'),
      stateDir,
    },
    {
      clock,
      log,
      host: systemHost,
      supervisor: new Supervisor({ cacheDir: join(root, 'helper') }, { clock, log }),
      onChange: () => {},
      onEvent: () => {},
    },
  );
  await volumes.start();
  t.after(() => volumes.stop());
  return { root, volumes };
}

test('the mkdir plugin creates a directory once and deletes it', async (t) => {
  const { volumes } = await open(t);
  const { path } = await volumes.put(order({ Parameters: { mode: '0750' } }));
  assert.equal(statSync(path).mode & 0o777, 0o750);
  assert.deepEqual(volumes.offered['data'], { Name: 'data', Path: path, ReadOnly: false, ID: ids[0] });
  writeFileSync(join(path, 'file'), 'kept');
  await volumes.put(order({ Parameters: { mode: '0700' } }));
  assert.equal(readFileSync(join(path, 'file'), 'utf8'), 'kept');
  await assert.rejects(volumes.put(order({ ID: ids[1] ?? '' })), /already has a volume named "data"/);
  await assert.rejects(
    volumes.put(order({ ID: ids[1] ?? '', Name: 'fixed' })),
    /the client configuration already has a host_volume/,
  );
  await assert.rejects(
    volumes.put(order({ ID: ids[1] ?? '', Name: 'x', Parameters: { mode: 'rwx' } })),
    /such as "0755"/,
  );
  await volumes.delete(ids[0] ?? '');
  assert.ok(!existsSync(path));
  assert.deepEqual(Object.keys(volumes.offered), ['fixed']);
});

test('an external plugin creates volumes and restores them after an agent restart', async (t) => {
  const { root, volumes } = await open(t);
  assert.deepEqual(volumes.attributes, {
    'plugins.host_volume.custom.version': '1.2.3',
    'plugins.host_volume.mkdir.version': '0.0.1',
  });
  const custom = { PluginID: 'custom', Parameters: { a: 'b' }, CapacityMinBytes: 5 };
  const made = await volumes.put(order(custom));
  assert.equal(made.bytes, 42);
  await assert.rejects(
    volumes.put(order({ ...custom, ID: ids[1] ?? '', Name: 'bad' })),
    /exited with code 3: no room/,
  );
  assert.ok(!existsSync(join(root, 'host_volumes/bad')), 'what it had begun is deleted');
  for (const PluginID of ['../client/x', 'notes.txt', 'missing'])
    await assert.rejects(
      volumes.put(order({ PluginID, ID: ids[2] ?? '', Name: 'y' })),
      /there is no volume plugin/,
    );
  await volumes.stop();
  const next = await open(t, root);
  assert.equal(next.volumes.offered['data']?.Path, made.path);
  assert.equal(readFileSync(join(made.path, 'calls'), 'utf8'), '{"a":"b"} 5\n{"a":"b"} 5\n');
  await next.volumes.delete(ids[0] ?? '');
  assert.ok(!existsSync(made.path));
});

test('a registered directory is offered and is kept when its volume is deleted', async (t) => {
  const { root, volumes } = await open(t);
  const HostPath = join(root, 'mine');
  await assert.rejects(volumes.put(order({ PluginID: '', HostPath })), /mine does not exist on the node/);
  mkdirSync(HostPath);
  await volumes.put(order({ PluginID: '', HostPath, ReadOnly: true }));
  assert.equal(volumes.offered['data']?.ReadOnly, true);
  await volumes.delete(ids[0] ?? '');
  assert.ok(existsSync(HostPath));
});

test('a volume whose directory is missing is not offered, and is not created empty', async (t) => {
  const { root, volumes } = await open(t);
  const { path } = await volumes.put(order({}));
  await volumes.stop();
  rmSync(path, { recursive: true });
  const next = await open(t, root);
  assert.equal(next.volumes.offered['data'], undefined);
  await assert.rejects(next.volumes.put(order({})), /does not exist on the node: restore it/);
  assert.ok(!existsSync(path));
});

test('volumes stay with their data when the volumes directory changes', async (t) => {
  const { root, volumes } = await open(t);
  const moved = order({ ID: ids[1] ?? '', Name: 'moved' });
  const custom = order({ ID: ids[2] ?? '', Name: 'custom', PluginID: 'custom' });
  const { path } = await volumes.put(order({}));
  const movedFrom = (await volumes.put(moved)).path;
  await volumes.put(custom);
  await volumes.stop();
  const elsewhere = join(root, 'elsewhere');
  mkdirSync(elsewhere);
  renameSync(movedFrom, join(elsewhere, moved.ID));
  const next = await open(t, root, elsewhere);
  assert.equal((await next.volumes.put(order({}))).path, path);
  assert.equal(next.volumes.offered['moved']?.Path, join(elsewhere, moved.ID));
  await assert.rejects(next.volumes.put(custom), /move the data there first/);
  await next.volumes.delete(ids[0] ?? '');
  assert.ok(!existsSync(path));
});
