// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RunHostCommand } from './host-command.ts';
import { HostNftTable } from './nft.ts';

test('a rule that was replaced by another counts as damage, unless the agent replaced it', async () => {
  const run: RunHostCommand = async () => ({ exitCode: 0, stdout: '', stderr: '' });
  const table = new HostNftTable(run, 'ip t');
  const apply = (rule: string, other = 'drop') =>
    table.apply({
      sets: new Map(),
      chains: new Map([
        ['c', { rules: [rule] }],
        ['d', { rules: [other] }],
      ]),
    });
  const matches = (rule: string) =>
    table.matches(`table ip t {\n\tchain c {\n\t\t${rule}\n\t}\n\tchain d {\n\t\tdrop\n\t}\n}\n`);
  await apply('drop');
  assert.deepEqual(['drop', 'accept', 'drop'].map(matches), [true, false, true]);
  await apply('drop', 'accept');
  assert.equal(matches('accept'), false, 'a change of another chain hides nothing');
  await apply('accept');
  assert.equal(matches('accept'), true);
});

test("a table that can't be listed is replaced, so that its sets keep no revoked address", async () => {
  const scripts: string[] = [];
  const run: RunHostCommand = async ({ input }) => {
    if (input) scripts.push(input);
    return { exitCode: input ? 0 : 1, stdout: 'table ip t {', stderr: '' };
  };
  await new HostNftTable(run, 'ip t').applyInPlace({ sets: new Map(), chains: new Map() });
  assert.match(scripts.join(), /delete table ip t/);
});
