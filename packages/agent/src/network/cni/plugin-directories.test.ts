// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { cniPluginDirectories, findPlugin } from './plugin-directories.ts';

test('cni_path is a list, the first directory with the plugin wins, and the default directories come last', async (t) => {
  const directories = await Promise.all(['a', 'b'].map((name) => mkdtemp(join(tmpdir(), `serai-${name}-`))));
  t.after(() => Promise.all(directories.map((directory) => rm(directory, { recursive: true, force: true }))));
  const [first = '', second = ''] = directories;
  const searched = cniPluginDirectories(`${first}: ${second}:`);
  assert.deepEqual(searched.slice(0, 2), directories);
  assert.ok(searched.includes('/opt/cni/bin'));
  await writeFile(join(first, 'own'), '', { mode: 0o644 });
  await writeFile(join(second, 'own'), '', { mode: 0o755 });
  assert.equal(await findPlugin(searched, 'own'), join(second, 'own'), 'a file that can not be run is none');
  await assert.rejects(findPlugin([first], 'gone'), {
    code: 'not-found',
    message: `CNI plugin gone not found in ${first}: install the package containernetworking-plugins, or set cni_path in the client block`,
  });
});
