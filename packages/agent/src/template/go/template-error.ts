// SPDX-License-Identifier: MPL-2.0
// The error type of templates.

import { AppError } from '#base';

/** A syntax or execution error in a template, with its line and column. */
export class TemplateError extends AppError {
  /** from 1 */
  readonly line: number;
  /** characters from 1 */
  readonly column: number;

  constructor(at: { readonly name: string; readonly text: string; readonly offset: number }, reason: string) {
    const before = at.text.slice(0, at.offset);
    const line = before.split('\n').length;
    const column = [...before.slice(before.lastIndexOf('\n') + 1)].length + 1;
    super('invalid', `template: ${at.name}:${line}:${column}: ${reason}`);
    this.line = line;
    this.column = column;
  }
}
