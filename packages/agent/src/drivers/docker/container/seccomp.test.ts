// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { withSeccompProfiles } from './seccomp.ts';

test('the path of a seccomp profile is replaced with its JSON, and errors do not quote the file', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'serai-seccomp-'));
  t.after(() => rm(directory, { recursive: true }));
  const path = join(directory, 'profile.json');
  await assert.rejects(withSeccompProfiles([`seccomp=${path}`]), /can't use the seccomp profile .*ENOENT/);
  await writeFile(path, 'password');
  await assert.rejects(withSeccompProfiles([`seccomp=${path}`]), /"security_opt": it is not JSON$/);
  const profile = '{"value":18446744073709551615}';
  await writeFile(path, `${profile}\n`);
  const others = ['seccomp=unconfined', 'seccomp:builtin', 'seccomp={}', 'apparmor=x'];
  assert.deepEqual(await withSeccompProfiles([`seccomp:${path}`, ...others]), [
    `seccomp=${profile}`,
    ...others,
  ]);
});
