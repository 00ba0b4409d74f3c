// SPDX-License-Identifier: MPL-2.0
// Decides which files of a build's context a `.dockerignore` file leaves out. Pure.

import { posix } from 'node:path';
import { RE2JS } from 're2js';
import { AppError, stripBom } from '#base';

const wildcards: Readonly<Record<string, string>> = {
  '**/': '(.*/)?',
  '**': '.*',
  '*': '[^/]*',
  '?': '[^/]',
};

/** A pattern also matches everything below a directory that it matches. */
function compile(pattern: string): RE2JS {
  const source = pattern.replace(/\*\*\/?|\[(?:\\.|[^\]\\])+\]|\\.|[^[]/gsu, (part) =>
    part.startsWith('[') ? part : (wildcards[part] ?? RE2JS.quote(part.replace(/^\\/, ''))),
  );
  try {
    return RE2JS.compile(`${source}(/.*)?`, RE2JS.DOTALL);
  } catch (cause) {
    throw new AppError('invalid', `.dockerignore has the invalid pattern ${JSON.stringify(pattern)}`, {
      cause,
    });
  }
}

/** The rules of a `.dockerignore` file. Paths are relative to the context, with `/` as separator. */
export class DockerIgnore {
  readonly #rules: readonly {
    readonly isException: boolean;
    readonly text: string;
    readonly pattern: RE2JS;
  }[];

  /** @throws AppError `invalid` */
  constructor(content: string) {
    const lines = stripBom(content).split('\n');
    this.#rules = lines
      .filter((line) => !line.startsWith('#') && line.trim() !== '')
      .map((line) => {
        const text = posix.normalize(line.trim().replace(/^!\s*/, '')).replace(/^\/|\/$/g, '');
        return { isException: line.trim().startsWith('!'), text, pattern: compile(text) };
      });
  }

  /** Whether a path is left out. The last rule that matches decides. */
  ignores(path: string): boolean {
    return this.#rules.findLast(({ pattern }) => pattern.matches(path))?.isException === false;
  }

  /** Whether an exception may match something below a directory. */
  mayKeepBelow(directory: string): boolean {
    return this.#rules.some(({ isException, text }) => {
      const [literal = ''] = text.split(/[*?[\\]/, 1);
      const isOpen = literal !== text && /\/|\*\*/.test(text.slice(literal.length));
      return (
        isException &&
        (literal.startsWith(`${directory}/`) || (isOpen && `${directory}/`.startsWith(literal)))
      );
    });
  }
}
