// SPDX-License-Identifier: MPL-2.0
// Progress output that is redrawn in place.

import type { Ui } from './ui.ts';
import { fitTo } from './width.ts';

/** Frames of the spinner. */
const spinner = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'] as const;

export type LiveUi = Pick<Ui, 'write' | 'width' | 'height'>;

/**
 * A block of lines at the bottom of the terminal that is redrawn in place. Nothing else may print while it is
 * shown.
 */
export class LiveBlock {
  readonly #ui: LiveUi;
  /** The lines currently on screen. */
  #shown: readonly string[] = [];
  #turn = 0;

  constructor(ui: LiveUi) {
    this.#ui = ui;
  }

  /** Returns the next frame of the spinner. */
  spin(): string {
    this.#turn += 1;
    return spinner[this.#turn % spinner.length] ?? '';
  }

  /** Replaces the block, truncating the lines to the terminal's width and height. */
  async draw(lines: readonly string[]): Promise<void> {
    const { width, height } = this.#ui;
    const room = Math.max(1, height - 1);
    const more = lines.length - room + 1;
    const cut = lines.length > room ? [...lines.slice(0, room - 1), `… and ${more} more lines`] : lines;
    const fitted = cut.map((line) => fitTo(line, width - 1));
    const up = this.#shown.length === 0 ? '' : `\u001b[${this.#shown.length}A\r\u001b[0J`;
    this.#shown = fitted;
    await this.#ui.write(`${up}${fitted.map((line) => `${line}\n`).join('')}`);
  }

  /** Replaces the block with its final content, without truncation. */
  async finish(lines: readonly string[]): Promise<void> {
    const up = this.#shown.length === 0 ? '' : `\u001b[${this.#shown.length}A\r\u001b[0J`;
    this.#shown = [];
    await this.#ui.write(`${up}${lines.map((line) => `${line}\n`).join('')}`);
  }
}
