// SPDX-License-Identifier: MPL-2.0
// Policy errors and source positions.

/** A line and column in a Sentinel policy's source. */
export interface Position {
  /** from 1 */
  readonly line: number;
  /** in characters, from 1 */
  readonly column: number;
}

/** A syntax or runtime error in a Sentinel policy. `offset` is its source position in UTF-16 code units. */
export class PolicyError extends Error {
  override readonly name = 'PolicyError';
  readonly offset: number;

  constructor(offset: number, message: string) {
    super(message);
    this.offset = offset;
  }
}

/** Converts an offset in a Sentinel policy's source to a line and column. */
export function positionAt(text: string, offset: number): Position {
  const before = text.slice(0, offset);
  const start = before.lastIndexOf('\n') + 1;
  let line = 1;
  for (let at = before.indexOf('\n'); at >= 0; at = before.indexOf('\n', at + 1)) line++;
  return { line, column: [...before.slice(start)].length + 1 };
}
