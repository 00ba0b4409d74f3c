// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { maxPolicyBytes, maxPolicyOutput } from './limits.ts';
import { Policy } from './policy.ts';

const run = (text: string) => new Policy('p', text).run({ globals: {}, nowMs: 0 });

test('the size of a policy is limited', () => {
  const ofBytes = (bytes: number): string => 'main = true\n'.padEnd(bytes);
  assert.equal(run(ofBytes(maxPolicyBytes)).passed, true);
  assert.throws(() => run(ofBytes(maxPolicyBytes + 1)), /larger than 262144 bytes/);
});

// maxPolicySteps
test('a policy that would end is still stopped after more than a million steps', () => {
  const loops = (count: number): string =>
    `x = 0\nfor range(${count}) as a { for range(1000) as b { x += 1 } }\nmain = true`;
  assert.equal(run(loops(10)).passed, true);
  assert.match(run(loops(1_000)).message, /more than 1000000 steps/);
});

test('printed output is cut off at its limit, and the policy continues', () => {
  const outputOf = (length: number): string => {
    const { passed, output } = run(`print("${'x'.repeat(length)}")\nprint("end")\nmain = true`);
    assert.equal(passed, true);
    return output;
  };
  assert.equal(outputOf(maxPolicyOutput - 5).slice(-6), 'x\nend\n');
  assert.equal(outputOf(maxPolicyOutput + 1).slice(maxPolicyOutput - 1), 'x…\n');
});
