// SPDX-License-Identifier: MPL-2.0
// A minimal terminal emulator for redrawing: it supports moving up and clearing to the end, and ignores colors. A line
// wider than the screen is an error, because a real terminal would wrap it and moving up would land on the wrong line.

import assert from 'node:assert/strict';
import { visibleLength } from '../../../src/cli/output/width.ts';

export class Screen {
  readonly #width: number;
  #lines: string[] = [];
  #row = 0;
  /** The screen content that each redraw replaced. */
  readonly frames: string[] = [];

  constructor(width: number) {
    this.#width = width;
  }

  write(text: string): void {
    for (const [part] of text.matchAll(/\u001b\[(\d*)([A-Za-z])|\n|\r|[^\u001b\n\r]+/g)) this.#part(part);
  }

  get text(): string {
    return this.#lines.join('\n').trimEnd();
  }

  #part(part: string): void {
    const move = /^\u001b\[(\d*)([A-Za-z])$/.exec(part);
    if (part === '\n') this.#row += 1;
    else if (part === '\r') return;
    else if (move?.[2] === 'A') {
      this.#row -= Number(move[1]);
      this.frames.push(this.#lines.slice(Math.max(0, this.#row)).join('\n'));
      assert.ok(this.#row >= 0, 'moves above the screen');
      for (const line of this.#lines.slice(this.#row))
        assert.ok(visibleLength(line) <= this.#width, `wider than the screen: ${line}`);
    } else if (move?.[2] === 'J') this.#lines.length = this.#row;
    else if (move) assert.equal(move[2], 'm', `unknown sequence ${JSON.stringify(part)}`);
    else this.#put(part);
  }

  #put(text: string): void {
    while (this.#lines.length <= this.#row) this.#lines.push('');
    this.#lines[this.#row] += text;
  }
}
