// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { systemClock } from '#base';
import { FakeTerminal } from '#testing';
import { readBytes, readInput } from '../../../input.ts';
import { dispatch } from '../../../run.ts';

const cwd = fileURLToPath(new URL('../../../../../../../examples/acl/', import.meta.url));

/** Runs a command line. `files` are available in addition to the example files. */
async function run(
  line: string,
  files: Readonly<Record<string, string>> = {},
): Promise<{ readonly code: number; readonly out: string; readonly err: string }> {
  const ui = new FakeTerminal();
  const code = await dispatch(line.split(' '), {
    ui,
    env: {},
    cwd,
    clock: systemClock,
    signal: new AbortController().signal,
    readInput: async (path) => files[path.replace(cwd, '')] ?? (await readInput(path)),
    readBytes,
    stdinIsPiped: false,
  });
  return { code, out: ui.out, err: ui.err };
}

test('the example policy tests pass', async () => {
  const { code, out } = await run('acl policy test policies.test.hcl');
  assert.deepEqual([code, out], [0, '26 expectations passed.\n']);
});

test('a failing test is shown with the rule that decided it', async () => {
  const file = `test "a reader" {
  policies = ["read-only-policy.hcl"]
  allow    = ["read-job", "submit-job", "write on node", "management"]
  deny     = [
    "read on node",
    "write on agent",
  ]
}`;
  const { code, out, err } = await run('acl policy test x.hcl', { 'x.hcl': file });
  assert.equal(code, 1);
  assert.match(err, /4 of 6 expectations failed \(- expected, \+ actual\)/);
  assert.equal(
    out,
    `x.hcl:3: a reader: submit-job on namespace "default"
  - allow
  + deny: namespace "default" (read-only-policy.hcl, line 1) grants policy "read"

    namespace "default" {
      capabilities = ["submit-job"]
    }

x.hcl:3: a reader: write on node
  - allow
  + deny: node (read-only-policy.hcl, line 10) grants read

    node {
      policy = "write"
    }

x.hcl:3: a reader: a management token
  - allow
  + deny: no rule matches

x.hcl:5: a reader: read on node
  - deny
  + allow: node (read-only-policy.hcl, line 10) grants read
`,
  );
});

const mistakes: Readonly<Record<string, RegExp>> = {
  '': /No tests/,
  'test "x" {}': /x\.hcl:1,1-9: Empty test; The test has no expectations/,
  'test "x" {\n allow = ["fly"]\n}': /x\.hcl:2,11-16: Invalid action; .*no capability "fly"/,
  'test "x" {\n workload {}\n deny = ["read-job"]\n}': /x\.hcl:2,2-10: .*A workload needs the id of its job/,
  'test "x" {\n policy = "a"\n deny = ["read-job"]\n}': /An argument named "policy" is not expected here/,
  'test "x" {\n policies = ["none.hcl"]\n deny = ["read-job"]\n}':
    /cannot read the policy "none\.hcl": no such/,
};

test('errors in the test file include their source position', async () => {
  for (const [text, expected] of Object.entries(mistakes)) {
    const { code, out, err } = await run('acl policy test x.hcl', { 'x.hcl': text });
    assert.deepEqual([code, out], [1, ''], text);
    assert.match(err, expected, text);
  }
  assert.match((await run('acl policy test')).err, /at least one file/);
});

test('policies are validated without an agent', async () => {
  const good = await run('acl policy validate read-only-policy.hcl deployer-policy.hcl');
  assert.deepEqual([good.code, good.out], [0, 'Policies are valid!\n']);
  assert.match(good.err, /deployer-policy\.hcl:15,12-18: Unusual policy; "none" is treated as "deny"/);
  const bad = await run('acl policy validate x.hcl', { 'x.hcl': 'agent {\n polcy = "read"\n}' });
  assert.deepEqual([bad.code, bad.out], [1, '']);
  assert.match(bad.err, /x\.hcl:2,2-7: Unsupported argument; .* Did you mean "policy"\?/);
});
