// SPDX-License-Identifier: MPL-2.0
// The entry point of the Go template implementation.

import type { FunctionTable, Value } from '../values/value.ts';
import { builtinFunctions } from './builtin.ts';
import { Executor, type ExecutorOptions } from './executor.ts';
import { extraFunctions } from './extra.ts';
import type { Delimiters } from './lexer.ts';
import type { TemplateTree } from './node.ts';
import { parseTree } from './parser.ts';

const commandLineFunctions: FunctionTable = { ...extraFunctions, ...builtinFunctions };
const commandLineNames: ReadonlySet<string> = new Set(Object.keys(commandLineFunctions));

/** The allowed function names and the action delimiters for parsing a Go template. */
export interface GoTemplateOptions {
  /** Names of the functions that may be called. Default: those of the CLI's `-t` flag. */
  readonly functions?: ReadonlySet<string>;
  readonly delimiters?: Delimiters;
}

/** A parsed Go text/template that can be executed any number of times. */
export class GoTemplate {
  readonly #tree: TemplateTree;

  private constructor(tree: TemplateTree) {
    this.#tree = tree;
  }

  /** Throws a TemplateError that names line and column. */
  static parse(name: string, text: string, options: GoTemplateOptions = {}): GoTemplate {
    return new GoTemplate(parseTree(text, { name, functions: commandLineNames, ...options }));
  }

  /** Executes the template with the CLI's functions and returns the output. @throws TemplateError */
  run(data: Value): string {
    const run = this.steps(data, { functions: commandLineFunctions, missingKey: 'invalid' });
    for (;;) {
      const { done, value } = run.next();
      if (done) return value;
    }
  }

  /** Executes the template with the given functions, yielding every few milliseconds. */
  steps(data: Value, options: ExecutorOptions): Generator<void, string> {
    return new Executor(this.#tree, options).run(data);
  }
}
