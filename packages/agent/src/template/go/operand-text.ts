// SPDX-License-Identifier: MPL-2.0
import type { Operand } from './node.ts';

/** Formats an operand as it is written in the template, for error messages. Contains no runtime data. */
export function formatOperand(operand: Operand): string {
  switch (operand.kind) {
    case 'dot':
      return '.';
    case 'nil':
      return 'nil';
    case 'field':
      return `.${operand.path.join('.')}`;
    case 'variable':
      return [operand.name, ...operand.path].join('.');
    case 'chain':
      return `${operand.of.kind === 'function' ? operand.of.name : '(…)'}.${operand.path.join('.')}`;
    case 'function':
      return operand.name;
    case 'pipe':
      return '(…)';
    default:
      return typeof operand.value === 'string' ? JSON.stringify(operand.value) : String(operand.value);
  }
}
