// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { metaField } from './record-kind.ts';

const { get, set } = metaField<{ readonly Meta: Readonly<Record<string, string>> | null }>();

test('adding a metadata entry leaves the other entries unchanged', () => {
  const texts = ['plain', 'a=b', 'one\ntwo=2', 'cr\r\n', ' padded ', '"quoted"', '"', 'back\\n', ''];
  for (const name of texts)
    for (const value of texts) {
      const record = { Meta: { [name]: value } };
      // A text area converts every line break to LF.
      const typed = `${get(record).replace(/\r\n?/g, '\n')}\nadded=1`;
      assert.deepEqual(set(record, typed).Meta, { [name]: value, added: '1' });
    }
});

test('ordinary metadata needs no quotes', () => {
  assert.equal(get({ Meta: { url: 'https://example.com/?a="b"' } }), 'url=https://example.com/?a="b"');
  assert.deepEqual(set({ Meta: null }, ' owner =team a\n\n').Meta, { owner: 'team a' });
});

test('a malformed metadata line is rejected', () => {
  for (const line of ['owner', '=a', ' =a', '"a=b'])
    assert.throws(() => set({ Meta: null }, line), /name=value/);
  assert.throws(() => set({ Meta: null }, 'a="b'), /not a valid JSON string/);
});
