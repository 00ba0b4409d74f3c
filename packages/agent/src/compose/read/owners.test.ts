// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempDisposableSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectFiles } from './project.ts';

test("under sudo, the files of the checkout's owner have no chosen owner", (t) => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'serai-owners-'));
  writeFileSync(join(directory.path, 'key'), 'a');
  t.mock.method(process as { getuid(): number }, 'getuid', () => statSync(directory.path).uid + 1);
  assert.equal(projectFiles(directory.path, {}).localFile('key')?.isForeign, false);
});
