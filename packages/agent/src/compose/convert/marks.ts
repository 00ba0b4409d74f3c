// SPDX-License-Identifier: MPL-2.0
// Marks each use of a variable where a Compose file is read, and checks which of them the finished job shows. Pure.

import type { ValueSpan } from '@serai/api';
import type { Interpolation } from '../read/interpolate.ts';
import { concealedKeys, omittedKeys, publicKeys } from './key-table.ts';
import { isObviousSecret, searchedPieces } from './secrets.ts';

/** Number of variables that a job file is searched for. */
const searchedVariables = 500;

/** One use of a variable. */
interface Mark {
  readonly name: string;
  readonly text: string;
  readonly path: string;
  readonly isIndirect: boolean;
  /** Set for a use in an item where its position is unknown. */
  isConcealed?: boolean;
}

/** A mark's number between two noncharacters, which Unicode reserves for a program's internal use. */
const placeholder = /\uFDD0(\d+)\uFDD1/;

const isAmong = (keys: readonly string[], path: string): boolean =>
  keys.some((key) => path === key || path.startsWith(`${key}.`));

/** Whether a value must not be in the job. Concealed keys have public parts too, such as the host in a route's label. */
function isSuspect({ name, text, path, isIndirect, isConcealed }: Mark): boolean {
  if (isIndirect || isConcealed) return false;
  if (!isAmong(publicKeys, path) && !isAmong(concealedKeys, path)) return true;

  // A variable such as PWD or SSH_KEY may hold a path.
  return !/^[.~]*\//.test(text) && isObviousSecret(name, text);
}

/** The uses of variables in a project's files. */
export class Marks {
  readonly #numbered: Mark[] = [];
  /** The uses that are not known to be part of an item. */
  readonly outside: Set<Mark> = new Set();

  /** Returns the marker for a path. In a concealed key, it leaves a placeholder instead of the value. */
  at(path: string): Interpolation['mark'] {
    // Extensions count where their anchors are used.
    if (path.startsWith('x-') || isAmong(omittedKeys, path)) return undefined;
    return (use) => {
      // A text that is made of other variables, such as a default, keeps their placeholders.
      const isIndirect = use.isIndirect || placeholder.test(use.text);
      if (!isIndirect && isAmong(concealedKeys, path))
        return `\uFDD0${this.#numbered.push({ ...use, path }) - 1}\uFDD1`;
      this.outside.add({ ...use, path, isIndirect });
      return use.text;
    };
  }

  /** Replaces the placeholders in a text, and says where their values are. */
  resolve(marked: string): { readonly value: string; readonly spans: ValueSpan[]; readonly marks: Mark[] } {
    const spans: ValueSpan[] = [];
    const marks: Mark[] = [];
    let value = '';
    for (const [at, part] of marked.split(placeholder).entries()) {
      const mark = at % 2 === 1 ? this.#numbered[Number(part)] : undefined;
      if (mark) {
        spans.push({ Name: mark.name, Start: value.length, End: value.length + mark.text.length });
        marks.push(mark);
      }
      value += mark?.text ?? part;
    }
    return { value, spans, marks };
  }

  /** Names the values that a job file shows although their key is not public, or although they are clearly secret. */
  exposedIn(hcl: string): string[] {
    const suspects = [...this.outside].filter(isSuspect);
    return [...Map.groupBy(suspects, ({ name }) => name).values()]
      .slice(0, searchedVariables)
      .flatMap(([use]) =>
        use && searchedPieces(use.text).some((piece) => hcl.includes(piece))
          ? `all who may read jobs can see the value of ${use.name}, since "${use.path.split('.')[2] ?? use.path}" puts it into the job`
          : [],
      );
  }
}
