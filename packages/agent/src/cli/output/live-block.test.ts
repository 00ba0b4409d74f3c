// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeTerminal } from '#testing';
import { LiveBlock } from './live-block.ts';

test('a redraw replaces the previous output', async () => {
  const ui = new FakeTerminal();
  const block = new LiveBlock(ui);
  await block.draw(['a', 'b']);
  await block.draw(['c']);
  await block.finish(['end']);
  await block.finish(['more']);
  assert.equal(ui.out, 'a\nb\n\u001b[2A\r\u001b[0Jc\n\u001b[1A\r\u001b[0Jend\nmore\n');
});

test('lines are truncated to the terminal width so that none wraps', async () => {
  const ui = new FakeTerminal();
  ui.width = 10;
  await new LiveBlock(ui).draw(['0123456789', '日本語日本語']);
  assert.equal(ui.out, '01234567…\n日本語日…\n');
});

test('output is limited to the screen height so that the cursor can return to the first line', async () => {
  const ui = new FakeTerminal();
  ui.height = 4;
  await new LiveBlock(ui).draw(['1', '2', '3', '4', '5']);
  assert.equal(ui.out, '1\n2\n… and 3 more lines\n');
});

test('the final output is not truncated', async () => {
  const ui = new FakeTerminal();
  ui.height = 2;
  ui.width = 5;
  const block = new LiveBlock(ui);
  await block.draw(['123456', '2']);
  ui.out = '';
  await block.finish(['123456', '2', '3']);
  assert.equal(ui.out, '\u001b[1A\r\u001b[0J123456\n2\n3\n');
});

test('the spinner animates', () => {
  const block = new LiveBlock(new FakeTerminal());
  const signs = Array.from({ length: 10 }, () => block.spin());
  assert.equal(new Set(signs).size, 10);
  assert.equal(block.spin(), signs[0]);
});
