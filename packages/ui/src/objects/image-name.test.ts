// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { imageName } from './image-name.ts';

test('a pushed image goes by its name, and any other as it was written', () => {
  const digest = `@sha256:${'a'.repeat(64)}`;
  assert.equal(imageName(`serai.invalid/shop/web:1${digest}`), 'shop/web:1');
  for (const image of ['nginx:1.27', `nginx${digest}`, 'serai.invalid.example.com/web'])
    assert.equal(imageName(image), image);
});
