// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatKeyValue, formatList, paint, TerminalUi } from './ui.ts';

test('columns are aligned, two spaces apart, without trailing space', () => {
  assert.equal(
    formatList([
      ['ID', 'Status'],
      ['example', 'running'],
      ['x', ''],
    ]),
    ['ID       Status', 'example  running', 'x        <none>'].join('\n'),
  );
});

test('color codes do not count toward width', () => {
  const painted = paint({ color: true }, 'green', 'up');
  assert.equal(
    formatList([
      [painted, 'a'],
      ['down', 'b'],
    ])
      .split('\n')[0]
      ?.replace(/\u001b\[\d+m/g, ''),
    'up    a',
  );
});

test('key-value pairs are aligned on the equals sign', () => {
  assert.equal(
    formatKeyValue([
      ['ID', 'web'],
      ['Job Version', '3'],
      ['Namespace', ''],
    ]),
    ['ID          = web', 'Job Version = 3', 'Namespace   = <none>'].join('\n'),
  );
});

test('color is used only on a terminal, unless forced', () => {
  const sink = { write: () => true };
  const terminal = { ...sink, isTTY: true, columns: 120 };
  const ui = (out: typeof terminal | typeof sink, noColor = false, forceColor = false): TerminalUi =>
    new TerminalUi({ out, err: sink }, { noColor, forceColor });
  assert.equal(ui(terminal).color, true);
  assert.equal(ui(terminal, true).color, false);
  assert.equal(ui(sink).color, false);
  assert.equal(ui(sink, false, true).color, true);
  assert.equal(ui(terminal).width, 120);
  assert.equal(ui(sink).width, 80);
  assert.equal(ui(sink).height, 24);
  const sizeless = { ...sink, isTTY: true, columns: 0, rows: 0 };
  assert.equal(ui(sizeless).width, 80);
  assert.equal(ui(sizeless).height, 24);
});
