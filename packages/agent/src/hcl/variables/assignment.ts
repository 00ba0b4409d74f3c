// SPDX-License-Identifier: MPL-2.0
// Collects variable values from the environment, variable files and flags, in increasing precedence.

import { Attribute } from '../body/attribute.ts';
import { Body } from '../body/body.ts';
import { Diagnostics } from '../diagnostic.ts';
import { Scope } from '../eval/scope.ts';
import { type HclInput, parseHcl } from '../file.ts';
import { Source } from '../source.ts';
import { parseSingleExpression } from '../syntax/parser.ts';
import type { HclType } from '../value/type.ts';
import type { Value } from '../value/value.ts';
import type { VariableDeclaration } from './declaration.ts';

/**
 * Where the values of a job file's HCL input variables come from: `NOMAD_VAR_` environment variables, `-var-file` files
 * and `-var` flags.
 */
export interface VariableSources {
  /** The whole environment; names that begin with NOMAD_VAR_ are looked at. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** -var-file, native or JSON, in order. */
  readonly files?: readonly HclInput[];
  /** -var, as given: `name=value`, in order. */
  readonly flags?: readonly string[];
  /** Whether files and flags may set only what is declared. Default true. */
  readonly strict?: boolean;
}

/** A value assigned to an HCL input variable of a job file, with where it came from. */
export interface Assignment {
  readonly value: Value;
  /** Where it came from, for messages: a place in a file, or "the -var option". */
  readonly origin: string;
}

/** The prefix, `NOMAD_VAR_`, of environment variables that set a job file's HCL input variables. */
export const variablePrefix = 'NOMAD_VAR_';

/**
 * Returns the highest-precedence value given for each HCL input variable that a job file declares, before type
 * conversion.
 */
export function collectAssignments(
  declared: ReadonlyMap<string, VariableDeclaration>,
  sources: VariableSources,
  scope: Scope,
): Map<string, Assignment> {
  const collector = new Collector(declared, scope);
  collector.addEnvironment(sources.environment ?? {});
  for (const file of sources.files ?? []) collector.addFile(file, sources.strict ?? true);
  for (const flag of sources.flags ?? []) collector.addFlag(flag, sources.strict ?? true);
  return collector.values;
}

class Collector {
  readonly values = new Map<string, Assignment>();
  readonly #declared: ReadonlyMap<string, VariableDeclaration>;
  readonly #scope: Scope;

  constructor(declared: ReadonlyMap<string, VariableDeclaration>, scope: Scope) {
    this.#declared = declared;
    this.#scope = scope;
  }

  get #diagnostics(): Diagnostics {
    return this.#scope.diagnostics;
  }

  /** Ignores undeclared variables, since the environment also holds those of other job files. */
  addEnvironment(environment: Readonly<Record<string, string | undefined>>): void {
    for (const [key, text] of Object.entries(environment)) {
      if (!key.startsWith(variablePrefix) || text === undefined) continue;
      const variable = this.#declared.get(key.slice(variablePrefix.length));
      if (variable) this.#addText(variable, text, `the environment variable ${key}`);
    }
  }

  addFile(input: HclInput, strict: boolean): void {
    const diagnostics = this.#diagnostics;
    // Strings of JSON files are literal here, those of native files templates without variables.
    const isJson = /^\s*[{[]/.test(Buffer.from(input.text).toString());
    const dialect = isJson ? 'hcl1' : 'hcl2';
    const file = parseHcl(input, { diagnostics, dialect, limits: this.#scope.budget.limits });
    const constants = Scope.root({ diagnostics, limits: this.#scope.budget.limits });
    for (const attribute of new Body(file.body, constants).justAttributes().values()) {
      if (!this.#declared.has(attribute.name)) {
        this.#undeclared(attribute.name, attribute.nameRange, strict);
        continue;
      }
      const value = attribute.evaluate();
      if (value !== undefined) this.values.set(attribute.name, { value, origin: String(attribute.range) });
    }
  }

  addFlag(flag: string, strict: boolean): void {
    const equals = flag.indexOf('=');
    const name = flag.slice(0, Math.max(0, equals)).trim();
    if (name === '') {
      this.#diagnostics.error(
        'Invalid -var option',
        `The given -var option ${JSON.stringify(flag.slice(0, 100))} is not correctly specified. It must be a variable name and value separated by an equals sign, like -var="key=value".`,
      );
      return;
    }
    const variable = this.#declared.get(name);
    if (variable) {
      this.#addText(variable, flag.slice(equals + 1), `the option -var ${name}=…`);
      return;
    }
    const quoted = JSON.stringify(name);
    const summary = 'Undefined -var variable';
    const detail = `A ${quoted} variable was passed in the command line but was not found in known variables. To declare variable ${quoted}, place a block variable ${quoted} {} in your job file.`;
    if (strict) this.#diagnostics.error(summary, detail);
    else this.#diagnostics.warning(summary, detail);
  }

  #undeclared(name: string, range: Parameters<Diagnostics['error']>[2], strict: boolean): void {
    const quoted = JSON.stringify(name);
    const detail = `A ${quoted} variable was set but was not found in known variables. To declare variable ${quoted}, place a block variable ${quoted} {} in your job file.`;
    if (strict) this.#diagnostics.error('Undefined variable', detail, range);
    else this.#diagnostics.warning('Undefined variable', detail, range);
  }

  #addText(variable: VariableDeclaration, text: string, origin: string): void {
    const value = isTextType(variable.type) ? text : this.#parse(text, variable.name, origin);
    if (value !== undefined) this.values.set(variable.name, { value, origin });
  }

  /** Values of other types are expressions: `["a", "b"]`, `{ a = 1 }`, `true`. */
  #parse(text: string, name: string, origin: string): Value | undefined {
    const own = new Diagnostics();
    const source = new Source(`<value for var.${name} from ${origin}>`, text);
    const limits = this.#scope.budget.limits;
    const expression = parseSingleExpression(source, { diagnostics: own, limits });
    let value: Value | undefined;
    if (expression) {
      const { range } = expression;
      const constants = Scope.root({ diagnostics: own, limits });
      value = new Attribute({ name, nameRange: range, range, expression }, constants).evaluate();
    }
    this.#diagnostics.addAll(own.list);
    return value;
  }
}

/** Whether a value of this type is taken as a literal string. */
function isTextType(type: HclType): boolean {
  return type.kind === 'string' || type.kind === 'number' || type.kind === 'any';
}
