// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { EscapeFilter } from './escape-filter.ts';

/**
 * Returns the input that reaches the process when the keys are typed in sequence. `|` marks a request to disconnect.
 */
function typed(keys: readonly string[], escapeKey = '~'): string {
  const filter = new EscapeFilter(escapeKey);
  let out = '';
  for (const key of keys) {
    const { data, leave } = filter.push(Buffer.from(key, 'latin1'));
    out += data.toString('latin1');
    if (leave) return `${out}|`;
  }
  return out + filter.end().toString('latin1');
}

test('the escape character is recognized only at the start of a line', () => {
  assert.equal(typed(['~.']), '|');
  assert.equal(typed(['~', '.']), '|');
  assert.equal(typed(['ls\r~.']), 'ls\r|');
  assert.equal(typed(['ls\n', '~', '.', 'lost']), 'ls\n|');
  assert.equal(typed(['cd ~/x ~.']), 'cd ~/x ~.');
  assert.equal(typed(['~~.']), '~.');
  assert.equal(typed(['~x~.']), '~x~.');
  assert.equal(typed(['\r~\r~.']), '\r~\r|');
  assert.equal(typed(['~']), '~', 'at the end of the input it is itself');
});

test('the escape character can be changed or disabled', () => {
  assert.equal(typed(['~.%.'], '%'), '~.%.');
  assert.equal(typed(['%.'], '%'), '|');
  assert.equal(typed(['~.\r~.'], 'none'), '~.\r~.');
  for (const bad of ['', 'ab', 'ü']) assert.throws(() => new EscapeFilter(bad), /single character/);
});

test('chunking of the input does not change the result or lose bytes', () => {
  const key = fc.constantFrom('~', '.', '\r', '\n', 'x');
  fc.assert(
    fc.property(fc.array(key, { maxLength: 30 }), (keys) => {
      assert.equal(typed(keys), typed([keys.join('')]));
      const text = keys.join('');
      if (!text.includes('~')) assert.equal(typed([text]), text);
    }),
  );
});
