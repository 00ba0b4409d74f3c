// SPDX-License-Identifier: MPL-2.0
// What is wrong with a policy, and where.

export interface Position {
  /** from 1 */
  readonly line: number;
  /** in characters, from 1 */
  readonly column: number;
}

/** `offset`: into the policy's text, in UTF-16 units. */
export class PolicyFault extends Error {
  override readonly name = 'PolicyFault';
  readonly offset: number;

  constructor(offset: number, message: string) {
    super(message);
    this.offset = offset;
  }
}

export function positionAt(text: string, offset: number): Position {
  const before = text.slice(0, offset);
  const start = before.lastIndexOf('\n') + 1;
  let line = 1;
  for (let at = before.indexOf('\n'); at >= 0; at = before.indexOf('\n', at + 1)) line++;
  return { line, column: [...before.slice(start)].length + 1 };
}
