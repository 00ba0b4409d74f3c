// SPDX-License-Identifier: MPL-2.0
// Checks every capability of the policy language against the table of what it allows, and against everything that it
// must not allow.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { type Acl, compileAcl, parseAction, parsePolicy } from '#acl';

interface Row {
  readonly block: string;
  readonly kind: string;
  readonly word: string;
  readonly allows: readonly string[];
}

const rows: readonly Row[] = readFileSync(new URL('capabilities.txt', import.meta.url), 'utf8')
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => {
    const [head = '', allows = ''] = line.split(':');
    const [block = '', kind = '', word = ''] = head.split(' ');
    return { block, kind, word, allows: allows.split(' ').filter((each) => each !== '') };
  });

const objects: Readonly<Record<string, string>> = {
  namespace: 'namespace x',
  node_pool: 'node pool x',
  host_volume: 'host volume x',
  variables: 'variable x of namespace x',
};
const coarse = ['agent', 'node', 'operator', 'quota', 'plugin'];

const compile = (...of: readonly Row[]): Acl =>
  compileAcl(of.map((row, index) => parsePolicy(textOf(row), { name: `p${index}` })));

/** Every action that appears in a row, as a string. */
const everything = [
  ...new Set(
    rows.flatMap((row) => row.allows.map((each) => `${each} on ${objects[row.block] ?? row.block}`)),
  ),
].sort();

test('each policy keyword allows exactly what the table lists', () => {
  assert.equal(everything.length, 21 + 3 + 2 + 4 + 4 * 2 + 3);
  for (const row of rows) {
    const acl = compile(row);
    const allowed = everything.filter((action) => acl.allows(parseAction(action)));
    const expected = row.allows.map((each) => `${each} on ${objects[row.block] ?? row.block}`).sort();
    assert.deepEqual(allowed, expected, `${row.block} ${row.kind} ${row.word}`);
    assert.equal(acl.allows({ on: 'management' }), false);
  }
});

test('for every pair of keywords, a second policy adds permissions and deny overrides them', () => {
  for (const first of rows) {
    for (const second of rows.filter((each) => each.block === first.block)) {
      const acl = compile(first, second);
      const denied = first.word === 'deny' || second.word === 'deny';
      const expected = denied ? [] : [...new Set([...first.allows, ...second.allows])].sort();
      const object = objects[first.block] ?? first.block;
      const allowed = everything
        .filter((action) => action.endsWith(` on ${object}`) && acl.allows(parseAction(action)))
        .map((action) => action.split(' ')[0]);
      assert.deepEqual(allowed, expected, `${first.block}: ${first.word} and ${second.word}`);
    }
  }
});

function textOf(row: Row): string {
  const value = row.kind === 'policy' ? `policy = "${row.word}"` : `capabilities = ["${row.word}"]`;
  if (row.block === 'variables') return `namespace "x" { variables { path "x" { ${value} } } }`;
  return coarse.includes(row.block) ? `${row.block} { ${value} }` : `${row.block} "x" { ${value} }`;
}
