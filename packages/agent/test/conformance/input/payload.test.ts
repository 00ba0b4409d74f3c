// SPDX-License-Identifier: MPL-2.0
// Payloads are opaque: a file's bytes reach the task unchanged, however the file was saved.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Stage } from '../../golden/cli/stage.ts';
import { variants } from './variants.ts';

const job = `job "take" {
  type = "batch"
  parameterized {
    payload = "required"
  }
  group "g" {
    task "t" {
      driver = "raw_exec"
      config {
        command = "cat"
      }
    }
  }
}
`;

test('job dispatch preserves every byte of a payload', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-payload-'));
  t.after(() => rmSync(directory, { recursive: true, maxRetries: 10 }));
  const stage = await Stage.open(t, directory);
  writeFileSync(join(directory, 'job.hcl'), job);
  assert.match(await stage.run('serai job run job.hcl'), /Job registration successful/);
  for (const { name, save } of variants) {
    const bytes = save('{ "owner" : "Zoé" }\n');
    writeFileSync(join(directory, 'payload'), bytes);
    const [, id = ''] =
      /Job ID += (\S+)/.exec(await stage.run('serai job dispatch -detach take payload')) ?? [];
    const { Job } = JSON.parse(await stage.run(`serai job inspect ${id}`)) as { Job: { Payload: string } };
    assert.deepEqual(Buffer.from(Job.Payload, 'base64'), Buffer.from(bytes), name);
  }
});
