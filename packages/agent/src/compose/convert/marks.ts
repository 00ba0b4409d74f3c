// SPDX-License-Identifier: MPL-2.0
// Marks each use of a variable where a Compose file is read, so that the converter knows what the files write literally. Pure.

import { isComposeSecret, type ValueSpan } from '@serai/api';
import type { Interpolation } from '../read/interpolate.ts';
import { concealedKeys, omittedKeys, publicKeys } from './key-table.ts';

/** One use of a variable. */
interface Mark {
  readonly name: string;
  readonly text: string;
  readonly path: string;
  readonly isIndirect: boolean;
  /** Set for a use in an item where its position is unknown. */
  isConcealed?: boolean;
}

/** A text with the values of its marks, and their positions. */
export interface Resolved {
  readonly value: string;
  readonly spans: readonly ValueSpan[];
  readonly marks: readonly Mark[];
}

/** A mark's number between two noncharacters, which Unicode reserves for a program's internal use. */
const placeholder = /\uFDD0(\d+)\uFDD1/;

const isAmong = (keys: readonly string[], path: string): boolean =>
  keys.some((key) => path === key || path.startsWith(`${key}.`));

/** Whether a value looks like a secret, by its name or its form. A variable such as PWD or SSH_KEY may hold a path. */
const isObviousSecret = (name: string, value: string): boolean =>
  !/^[.~]*\//.test(value) &&
  (/PRIVATE KEY|:\/\/[^\s/:@]{0,200}:[^\s/@$][^\s/@]{0,200}@|password ?[:=] ?[^\s$"']/i.test(value) ||
    isComposeSecret(name, value));

/**
 * Whether a use of a variable puts a possible secret into the job as plain text. An indirect use only tests it, and a concealed
 * one is stored encrypted. Public keys and labels hold values such as hosts, so only obvious secrets count there.
 */
function isExposed({ name, text, path, isIndirect, isConcealed }: Mark): boolean {
  if (isIndirect || isConcealed || text === '' || isAmong(['services.*.build'], path)) return false;
  if (isAmong(publicKeys, path) || /^services\..*\.labels\b/.test(path)) return isObviousSecret(name, text);
  return path.startsWith('volumes.');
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
  resolve(marked: string): Resolved {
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

  /**
   * Returns how the files write each word of a command, given its words with marks. A word has no entry if a value has
   * changed how the command is split.
   */
  usesOf(words: readonly string[], marked: () => readonly string[]): (Resolved | undefined)[] {
    let uses: Resolved[] = [];
    try {
      uses = marked().map((word) => this.resolve(word));
    } catch {
      // A variable closes one of the command's quotes.
    }
    const byValue = Map.groupBy(uses, ({ value }) => value);
    return words.map((word, at) => (uses[at]?.value === word ? uses[at] : byValue.get(word)?.[0]));
  }

  /** Returns a warning for each variable that may be secret, and is in a key that the job must show. */
  exposed(): string[] {
    return [...this.outside]
      .filter(isExposed)
      .map(
        ({ name, path }) =>
          `all who may read jobs can see the value of ${name}, since "${path.split('.')[2] ?? path}" puts it into the job`,
      );
  }
}
