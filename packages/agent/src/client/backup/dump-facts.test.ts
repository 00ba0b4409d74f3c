// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareFacts, factsComment, parseFactsComment } from './dump-facts.ts';

test('only the facts that did not change during a dump are expected of its restore', () => {
  const comment = factsComment(
    'calm|2|a\nqueue|3|b\nodd\r|name|1|\n',
    'calm|2|a\nqueue|3|c\nodd\r|name|1|\nnew|1|\n',
  );
  assert.match(comment.toString(), /^\n-- [\w :+/=]+\n$/);
  const { facts, bytes } = parseFactsComment(`SELECT 1;\n${comment}`);
  assert.equal(bytes, comment.length);
  assert.deepEqual(compareFacts(facts, 'calm|1|z\nodd\r|name|1|').lacking, ['calm: 1 instead of 2']);
  assert.deepEqual(compareFacts(facts, 'calm|3|z\nodd\r|name|1|').lacking, []);
});

test('a row that looks like the comment is not taken for it', () => {
  assert.deepEqual(parseFactsComment(`${factsComment('a|1|', 'a|1|')}\\.\n`), { facts: '', bytes: 0 });
});
