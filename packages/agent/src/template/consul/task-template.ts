// SPDX-License-Identifier: MPL-2.0
// Renders a task's template in consul-template's language from the data fetched so far. Rendering is deterministic and
// has no side effects.

import { AppError } from '#base';
import { builtinFunctions } from '../go/builtin.ts';
import { GoTemplate } from '../go/go-template.ts';
import { type Delimiters, usualDelimiters } from '../go/lexer.ts';
import type { Dependency } from '../source/dependency.ts';
import { sprigFunctions } from '../sprig/table.ts';
import { many, takes, takesTexts, textOf } from '../values/arguments.ts';
import { bytesOfText } from '../values/bytes.ts';
import { formatTime } from '../values/time.ts';
import type { FunctionTable, TemplateFunction } from '../values/value.ts';
import { Asked, dataFunctions, type Known } from './data.ts';
import { formatFunctions } from './formats.ts';
import { mapFunctions } from './maps.ts';
import { numberFunctions } from './numbers.ts';
import type { Place } from './queries.ts';
import { scratchPad } from './scratch.ts';
import { spewFunctions } from './spew.ts';
import { textFunctions } from './text.ts';

/** How a task's template is parsed and rendered. */
export interface TaskTemplateOptions {
  /** The template's name in error messages. */
  readonly name: string;
  /** The action delimiters. Empty: `{{` and `}}`. */
  readonly left: string;
  readonly right: string;
  /** Whether a missing map key is an error (`error_on_missing_key`). */
  readonly strict: boolean;
  /** functions that fail when they are called */
  readonly denied: readonly string[];
}

/** The data and environment for one rendering of a task's template. */
export interface RenderInput extends Place {
  /** Returns the fetched data of a dependency, or undefined if there is none yet. */
  readonly recall: (dependency: Dependency) => Known | undefined;
  /** The task's environment. The agent's own is never exposed. */
  readonly env: Readonly<Record<string, string>>;
  readonly nowMs: number;
  /** Random bytes that are stable for the allocation's lifetime, so that re-rendering does not change the file. */
  readonly chance: (count: number) => Uint8Array;
  /** Evaluates a go-sockaddr template on this host. Throws if no address matches. */
  readonly sockaddr: (template: string) => string;
}

/** The output of one rendering and the dependencies that it used. */
export interface Rendered {
  readonly bytes: Buffer;
  readonly used: readonly Dependency[];
  /** Labels of the dependencies that the template waits for. `bytes` is valid only when this is empty. */
  readonly missing: readonly string[];
}

const fixedFunctions: FunctionTable = {
  ...textFunctions,
  ...numberFunctions,
  ...mapFunctions,
  ...formatFunctions,
  ...spewFunctions,
  // A placeholder: the executor implements it, because only it knows the named templates.
  executeTemplate: takes([1, 2], () => ''),
  plugin: refused(
    'runs a command with the permissions of the agent, which is not allowed: use a task with lifecycle { hook = "prestart" }',
  ),
  writeToFile: refused('writes outside of the template: use a template block with its own destination'),
};

function refused(reason: string): TemplateFunction {
  return takes([0, many], () => {
    throw new Error(`it ${reason}`);
  });
}

const denied = takes([0, many], () => {
  throw new Error('function is disabled');
});

function ownFunctions(input: RenderInput, asked: Asked): FunctionTable {
  const { env, nowMs } = input;
  const variable = (name: string): string | undefined => (Object.hasOwn(env, name) ? env[name] : undefined);
  const scratch = scratchPad();
  const now = BigInt(Math.round(nowMs)) * 1_000_000n;
  return {
    ...sprigFunctions({ now, chance: input.chance }),
    ...fixedFunctions,
    ...builtinFunctions,
    ...dataFunctions(asked, input),
    scratch: takes(0, () => scratch),
    env: takesTexts(1, (name = '') => variable(name) ?? ''),
    envOrDefault: takesTexts(2, (name = '', fallback) => variable(name) ?? fallback),
    mustEnv: takesTexts(1, (name = '') => {
      const value = variable(name) ?? '';
      if (value === '') throw new Error('the required environment variable is empty');
      return value;
    }),
    timestamp: takes([0, 1], (layout) => {
      if (layout === undefined) return formatTime(now, '2006-01-02T15:04:05Z07:00');
      return layout === 'unix' ? String(now / 1_000_000_000n) : formatTime(now, textOf(layout));
    }),
    sockaddr: takes([1, many], (...parts) => input.sockaddr(`{{ ${parts.map(textOf).join(' ')} }}`)),
  };
}

const nothingKnown: RenderInput = {
  namespace: '',
  region: '',
  recall: () => undefined,
  env: {},
  nowMs: 0,
  chance: (count) => new Uint8Array(count),
  sockaddr: () => '',
};

/** The names of all functions that a task's template may call. */
export const functionNames: ReadonlySet<string> = new Set(
  Object.keys(ownFunctions(nothingKnown, new Asked(() => undefined))),
);

/** A parsed `template` block of a task, with consul-template's and sprig's functions. */
export class TaskTemplate {
  readonly #template: GoTemplate;
  readonly #options: TaskTemplateOptions;

  private constructor(template: GoTemplate, options: TaskTemplateOptions) {
    this.#template = template;
    this.#options = options;
  }

  /** @throws TemplateError with line and column */
  static parse(text: string, options: TaskTemplateOptions): TaskTemplate {
    const delimiters: Delimiters = {
      left: options.left === '' ? usualDelimiters.left : options.left,
      right: options.right === '' ? usualDelimiters.right : options.right,
    };
    const template = GoTemplate.parse(options.name, text, { functions: functionNames, delimiters });
    return new TaskTemplate(template, options);
  }

  /** Renders the template, yielding every few milliseconds. @throws TemplateError, which never contains data */
  *render(input: RenderInput): Generator<void, Rendered> {
    const asked = new Asked(input.recall);
    const functions: Record<string, TemplateFunction> = { ...ownFunctions(input, asked) };
    for (const name of this.#options.denied) if (Object.hasOwn(functions, name)) functions[name] = denied;
    const missingKey = this.#options.strict ? 'error' : 'zero';
    let text = '';
    try {
      text = yield* this.#template.steps(undefined, { functions, missingKey });
    } catch (error) {
      // The failure may be caused by the missing data.
      if (asked.missing.size === 0 || !(error instanceof AppError)) throw error;
    }
    return { bytes: bytesOfText(text), used: [...asked.used.values()], missing: [...asked.missing] };
  }
}
