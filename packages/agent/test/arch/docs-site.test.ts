// SPDX-License-Identifier: MPL-2.0
// Tests how the repository's Markdown becomes the documentation site, without building it.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { sidebarOf, sitePage, sitePath } from '../../../../scripts/docs/site/pages.ts';
import { pages } from './pages.ts';
import { root } from './sources.ts';

test('no two pages have the same path on the site', () => {
  const paths = pages().map(({ path }) => sitePath(path));
  assert.equal(new Set(paths).size, paths.length);
  assert.equal(sitePath('docs/README.md'), 'index.md');
});

test("links are rewritten for the site's layout, and code is left unchanged", () => {
  const page = (text: string) =>
    sitePage('docs/guides/a.md', text, (path) => (path === 'docs/adr' ? 'docs/adr/README.md' : path));
  const expected = {
    '[`b`](b.md#c)': '[`b`](./b.md#c)',
    '[x](../../SECURITY.md)': '[x](./../project/SECURITY.md)',
    '[x](../adr)': '[x](./../adr/index.md)',
    '[x](../../examples/a.hcl)': '[x](/files/examples/a.hcl.txt)',
    'a<!-- begin `x` -->b': 'ab',
  };
  for (const [text, result] of Object.entries(expected)) assert.equal(page(text).text, result);
  for (const text of ['[x](#c)', '[x](https://etcd.io)', '`[x](b.md)`', '```\n[x](b.md) <!-- c -->\n```'])
    assert.equal(page(text).text, text);
  assert.deepEqual(
    [...page('![x](../img/a.png) [x](../../LICENSE)').files],
    [
      ['docs/img/a.png', 'img/a.png'],
      ['LICENSE', 'public/files/LICENSE.txt'],
    ],
  );
});

test('the sidebar follows the headings and tables of the index', () => {
  assert.deepEqual(sidebarOf('## A\n### B\n| [C](guides/c.md) | x |\n## D\n| [E](../SECURITY.md) | x |'), [
    { text: 'A', items: [{ text: 'B', items: [{ text: 'C', link: '/guides/c.md' }] }] },
    { text: 'D', items: [{ text: 'E', link: '/project/SECURITY.md' }] },
  ]);
});

test("the site's lockfile names no registry", () => {
  assert.doesNotMatch(readFileSync(join(root, 'docs/site/package-lock.json'), 'utf8'), /"resolved"/);
});
