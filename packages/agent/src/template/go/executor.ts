// SPDX-License-Identifier: MPL-2.0
// Executes a parsed template within limits on steps, nested template calls and output size. Execution is a generator that
// yields every few thousand steps, so that the caller can do other work.

import { maxTemplateCalls, maxTemplateOutput, maxTemplateSteps } from '../values/limits.ts';
import { formatActionOutput } from '../values/print.ts';
import {
  type FunctionTable,
  GoFloat,
  GoMap,
  GoNumber,
  GoStruct,
  isList,
  isNil,
  isTrue,
  type TemplateFunction,
  typeName,
  type Value,
} from '../values/value.ts';
import { callCost, deepSize, resultCost } from './call-cost.ts';
import type { Branch, Command, Operand, Pipeline, TemplateNode, TemplateTree } from './node.ts';
import { formatOperand } from './operand-text.ts';
import { TemplateError } from './template-error.ts';

/** Steps between two yields: a few milliseconds. */
const stepsPerTurn = 20_000;

/**
 * What a missing map key evaluates to, as in Go's `missingkey` option. `invalid`: no value, whose fields cannot be read;
 * `zero`: the zero value of the map's element type; `error`: the template fails.
 */
export type MissingKey = 'invalid' | 'zero' | 'error';

/** The callable functions and the missing-key behavior for one execution of a Go template. */
export interface ExecutorOptions {
  readonly functions: FunctionTable;
  /** Further functions, used where `functions` lacks the name. Many executions can share one large table. */
  readonly shared?: FunctionTable;
  readonly missingKey: MissingKey;
  /** Called with a missing map key whose value an action has printed without a default. */
  readonly onPrintedMissingKey?: (key: string) => void;
}

/** The functions that test a value, or replace a missing one. */
const testingFunction = /^(and|or|not|eq|ne|len|(sprig_)?(default|coalesce|empty|ternary))$/;

/** What such a function prints for a missing key, unless it supplies a default. */
const missingValueText = /^(""|null)?$|<no value>|<nil>/;

type Run<T> = Generator<void, T>;

interface Variable {
  readonly name: string;
  value: Value;
  /** The missing map key that its value was made from. */
  missedKey?: string | undefined;
}

/** How a list of nodes ended. */
type Flow = 'on' | 'break' | 'continue';

/** No value was piped in. */
const nothing = Symbol('nothing');
type Piped = Value | typeof nothing;

interface Call {
  readonly args: readonly Operand[];
  readonly dot: Value;
  readonly piped: Piped;
}

interface Known {
  readonly name: string;
  readonly known: TemplateFunction;
}

/** Executes a parsed Go template once. */
export class Executor {
  readonly #tree: TemplateTree;
  readonly #functions: readonly FunctionTable[];
  readonly #missingKey: MissingKey;
  readonly #onPrintedMissingKey: ExecutorOptions['onPrintedMissingKey'];
  /** The last missing map key that the current action has read. */
  #missedKey: string | undefined;
  /** Whether the current action has called a `testingFunction`. */
  #hasTested = false;
  #out: string[] = [];
  #length = 0;
  #steps = 0;
  #nextStop = stepsPerTurn;
  #calls = 0;
  #variables: Variable[] = [];
  #template: string;

  constructor(tree: TemplateTree, options: ExecutorOptions) {
    this.#tree = tree;
    this.#functions = [options.functions, options.shared ?? {}];
    this.#missingKey = options.missingKey;
    this.#onPrintedMissingKey = options.onPrintedMissingKey;
    this.#template = tree.name;
  }

  *run(data: Value): Run<string> {
    this.#variables = [{ name: '$', value: data }];
    yield* this.#list(this.#tree.body, data);
    return this.#out.join('');
  }

  #fail(at: { readonly offset: number }, reason: string): TemplateError {
    const where = { name: this.#tree.name, text: this.#tree.text, offset: at.offset };
    return new TemplateError(where, `executing ${JSON.stringify(this.#template)}: ${reason}`);
  }

  #step(at: { readonly offset: number }, count = 1): void {
    this.#steps += count;
    if (this.#steps > maxTemplateSteps)
      throw this.#fail(
        at,
        `more than ${maxTemplateSteps} steps; use fewer loop iterations or smaller values`,
      );
  }

  #write(text: string, at: { readonly offset: number }): void {
    this.#length += text.length;
    if (this.#length > maxTemplateOutput)
      throw this.#fail(at, `more than ${maxTemplateOutput} characters of output`);
    this.#out.push(text);
  }

  #print(value: Value, at: { readonly offset: number }): void {
    let cost = 0;
    try {
      if (typeof value === 'object') cost = Math.floor(deepSize([value]));
    } catch (error) {
      throw this.#fail(at, (error as Error).message);
    }
    this.#step(at, cost);
    const text = formatActionOutput(value);
    const key = this.#missedKeyIn(text);
    if (key !== undefined) this.#onPrintedMissingKey?.(key);
    this.#write(text, at);
  }

  /** Returns the missing key that the current action's result was made from, unless it has got a default. */
  #missedKeyIn(result: string): string | undefined {
    return !this.#hasTested || missingValueText.test(result) ? this.#missedKey : undefined;
  }

  *#list(nodes: readonly TemplateNode[], dot: Value): Run<Flow> {
    for (const node of nodes) {
      const flow = yield* this.#node(node, dot);
      if (flow !== 'on') return flow;
    }
    return 'on';
  }

  *#node(node: TemplateNode, dot: Value): Run<Flow> {
    this.#step(node);
    if (this.#steps > this.#nextStop) {
      this.#nextStop = this.#steps + stepsPerTurn;
      yield;
    }
    this.#missedKey = undefined;
    this.#hasTested = false;
    switch (node.kind) {
      case 'text':
        this.#write(node.text, node);
        return 'on';
      case 'action': {
        const value = this.#pipe(node.pipe, dot);
        if (node.pipe.variables.length === 0) this.#print(value, node);
        return 'on';
      }
      case 'template':
        yield* this.#call(node, node.pipe ? this.#pipe(node.pipe, dot) : undefined);
        return 'on';
      case 'break':
      case 'continue':
        return node.kind;
      case 'range':
        return yield* this.#scoped(this.#range(node, dot));
      default:
        return yield* this.#scoped(this.#choice(node, dot));
    }
  }

  *#scoped(work: Run<Flow>): Run<Flow> {
    const size = this.#variables.length;
    const flow = yield* work;
    this.#variables.length = size;
    return flow;
  }

  *#choice(node: Branch, dot: Value): Run<Flow> {
    const value = this.#pipe(node.pipe, dot);
    if (isTrue(value)) return yield* this.#list(node.body, node.kind === 'with' ? value : dot);
    return yield* this.#list(node.otherwise, dot);
  }

  *#range(node: Branch, dot: Value): Run<Flow> {
    const value = this.#value(node.pipe, dot);
    const size = this.#variables.length;
    let any = false;
    for (const [key, item] of this.#items(node, value)) {
      any = true;
      this.#step(node);
      this.#assignInLoop(node, key, item);
      const flow = yield* this.#list(node.body, item);
      this.#variables.length = size;
      if (flow === 'break') break;
    }
    return any ? 'on' : yield* this.#list(node.otherwise, dot);
  }

  #items(node: Branch, value: Value): Iterable<readonly [Value, Value]> {
    if (isList(value)) return value.entries();
    if (value instanceof GoMap)
      return value.hasIntKeys ? Array.from(value.entries, ([k, item]) => [Number(k), item]) : value.entries;
    if (value === undefined || value === null) {
      if (value === undefined) return [];
      throw this.#fail(node.pipe, "range can't iterate over <nil>");
    }
    if (typeof value === 'number') {
      if (node.pipe.variables.length > 1)
        throw this.#fail(node.pipe, `can't use an integer to iterate over more than one variable`);
      return counted(value);
    }
    throw this.#fail(node.pipe, `range can't iterate over ${typeName(value)}`);
  }

  /** Assigns the variables of a `range` loop: the item, or the key and the item. */
  #assignInLoop(node: Branch, key: Value, item: Value): void {
    const { variables, assigns } = node.pipe;
    const values = variables.length > 1 ? [key, item] : [item];
    for (const [i, name] of variables.entries()) {
      if (assigns) this.#set(name, values[i], node);
      else this.#variables.push({ name, value: values[i] });
    }
  }

  #set(name: string, value: Value, at: { readonly offset: number }, missedKey?: string): void {
    const variable = this.#variables.findLast((one) => one.name === name);
    if (!variable) throw this.#fail(at, `undefined variable: ${name}`);
    Object.assign(variable, { value, missedKey });
  }

  *#call(node: { readonly name: string; readonly offset: number }, value: Value): Run<void> {
    const body = this.#tree.defined.get(node.name);
    if (!body) throw this.#fail(node, `template ${JSON.stringify(node.name)} not defined`);
    this.#calls += 1;
    if (this.#calls > maxTemplateCalls)
      throw this.#fail(node, `more than ${maxTemplateCalls} nested template calls`);
    const outer = { variables: this.#variables, template: this.#template };
    this.#variables = [{ name: '$', value }];
    this.#template = node.name;
    yield* this.#list(body, value);
    this.#variables = outer.variables;
    this.#template = outer.template;
    this.#calls -= 1;
  }

  /** `executeTemplate "name" value`: the text of a named template, as a value */
  #executed(at: Operand, [name, value]: readonly Value[]): string {
    if (typeof name !== 'string' || !this.#tree.defined.has(name))
      throw this.#fail(at, 'executeTemplate: there is no template of this name');
    const outer = this.#out;
    this.#out = [];
    for (const _ of this.#call({ name, offset: at.offset }, value));
    const text = this.#out.join('');
    this.#out = outer;
    return text;
  }

  /** The value of a pipe, which its variable takes. */
  #pipe(pipe: Pipeline, dot: Value): Value {
    const value = this.#value(pipe, dot);
    const [name] = pipe.variables;
    if (name === undefined) return value;
    const missedKey = this.#hasTested && isTrue(value) ? undefined : this.#missedKey;
    if (pipe.assigns) this.#set(name, value, pipe, missedKey);
    else this.#variables.push({ name, value, missedKey });
    return value;
  }

  #value(pipe: Pipeline, dot: Value): Value {
    let value: Piped = nothing;
    for (const command of pipe.commands) value = this.#command(command, dot, value);
    return value === nothing ? undefined : value;
  }

  #command(command: Command, dot: Value, piped: Piped): Value {
    const [first, ...args] = command.args;
    if (!first) return undefined;
    this.#step(command);
    if (first.kind === 'function') return this.#function(first, { args, dot, piped });
    if (args.length > 0 || piped !== nothing) {
      if (
        first.kind === 'field' ||
        first.kind === 'chain' ||
        (first.kind === 'variable' && first.path.length > 0)
      )
        return this.#path(first, dot, this.#arguments({ args, dot, piped }));
      throw this.#fail(first, `can't give argument to non-function ${formatOperand(first)}`);
    }
    if (first.kind === 'nil') throw this.#fail(first, 'nil is not a command');
    return this.#operand(first, dot);
  }

  #function(at: Extract<Operand, { kind: 'function' }>, of: Call): Value {
    const known = this.#functions.find((table) => Object.hasOwn(table, at.name))?.[at.name];
    if (!known) throw this.#fail(at, `function ${JSON.stringify(at.name)} not defined`);
    this.#checkCount(at, { name: at.name, known }, of.args.length + (of.piped === nothing ? 0 : 1));
    this.#hasTested ||= testingFunction.test(at.name);
    if (at.name === 'and' || at.name === 'or') return this.#shortCircuit(at.name, of);
    const values = this.#arguments(of);
    if (at.name === 'index') this.#noteMissingIndex(values);
    for (const position of known.required ?? []) {
      const arg = of.args[position < 0 ? values.length + position : position];
      if (arg && 'path' in arg && arg.path.length > 0 && values.at(position) === undefined)
        throw this.#fail(arg, `<${formatOperand(arg)}>: the argument of ${at.name} has no value`);
    }
    if (at.name === 'executeTemplate') return this.#executed(at, values);
    return this.#invoked(at, { name: at.name, known }, values);
  }

  /** Records the first key in the arguments of `index` that its map lacks. */
  #noteMissingIndex([of, key, ...rest]: readonly Value[]): void {
    if (!(of instanceof GoMap) || typeof key !== 'string') return;
    if (of.has(key)) this.#noteMissingIndex([of.get(key), ...rest]);
    else this.#noteMissingKey(of, key);
  }

  /** Maps of strings, such as a service's metadata, commonly have optional keys. */
  #noteMissingKey(map: GoMap, key: string): void {
    if (map.zero !== '') this.#missedKey = key;
  }

  #arguments({ args, dot, piped }: Call): Value[] {
    const values = args.map((arg) => this.#operand(arg, dot));
    if (piped !== nothing) values.push(piped);
    return values;
  }

  #invoked(at: Operand, { name, known }: Known, values: readonly Value[]): Value {
    try {
      this.#step(at, callCost(name, known, values));
      const value = known.call(values);
      this.#step(at, resultCost(name, value));
      return value;
    } catch (error) {
      if (error instanceof TemplateError || !(error instanceof Error)) throw error;
      throw this.#fail(at, `error calling ${name}: ${error.message}`);
    }
  }

  #checkCount(at: Operand, { name, known }: Known, count: number): void {
    if (count >= known.min && count <= known.max) return;
    const want = known.max === Number.POSITIVE_INFINITY ? `at least ${known.min}` : String(known.min);
    throw this.#fail(at, `wrong number of args for ${name}: want ${want} got ${count}`);
  }

  #shortCircuit(name: 'and' | 'or', of: Call): Value {
    let value: Value;
    for (const arg of of.args) {
      value = this.#operand(arg, of.dot);
      if (isTrue(value) === (name === 'or')) return value;
    }
    return of.piped === nothing ? value : of.piped;
  }

  #operand(operand: Operand, dot: Value): Value {
    this.#step(operand);
    switch (operand.kind) {
      case 'dot':
        return dot;
      case 'nil':
        return undefined;
      case 'bool':
      case 'int':
      case 'string':
        return operand.value;
      case 'float':
        return new GoFloat(operand.value);
      case 'function':
        return this.#function(operand, { args: [], dot, piped: nothing });
      case 'field':
      case 'variable':
      case 'chain':
        return this.#path(operand, dot, []);
      case 'pipe':
        return this.#pipe(operand.pipe, dot);
    }
  }

  #variable(operand: Extract<Operand, { kind: 'variable' }>): Value {
    const variable = this.#variables.findLast((one) => one.name === operand.name);
    if (!variable) throw this.#fail(operand, `undefined variable: ${operand.name}`);
    this.#missedKey = variable.missedKey ?? this.#missedKey;
    return variable.value;
  }

  /** The last name of the path may be a method that takes arguments. */
  #path(
    at: Extract<Operand, { readonly path: readonly string[] }>,
    dot: Value,
    args: readonly Value[],
  ): Value {
    let value =
      at.kind === 'field' ? dot : at.kind === 'chain' ? this.#operand(at.of, dot) : this.#variable(at);
    for (const [i, name] of at.path.entries()) {
      const last = i === at.path.length - 1;
      value = this.#field({ at, isFirst: i === 0 }, value, { name, args: last ? args : [] });
    }
    return value;
  }

  #field(
    { at, isFirst }: { readonly at: Operand; readonly isFirst: boolean },
    of: Value,
    { name, args }: { readonly name: string; readonly args: readonly Value[] },
  ): Value {
    const fail = (reason: string): TemplateError => this.#fail(at, `<${formatOperand(at)}>: ${reason}`);
    if (of instanceof GoStruct || of instanceof GoMap) {
      const known = Object.hasOwn(of.methods, name) ? of.methods[name] : undefined;
      if (known) {
        this.#checkCount(at, { name, known }, args.length);
        return this.#invoked(at, { name, known }, args);
      }
    }
    if (of === undefined && isFirst && this.#missingKey === 'zero') return undefined;
    if (isNil(of)) throw fail(`nil data; no entry for key ${JSON.stringify(name)}`);
    if (args.length > 0) throw fail(`${name} has arguments but cannot be invoked as function`);
    if (of instanceof GoNumber && name === 'String') return of.text;
    if (of instanceof GoNumber && name === 'Int64' && /^-?\d{1,15}$/.test(of.text)) return Number(of.text);
    if (of instanceof GoStruct && of.fields.has(name)) return of.fields.get(name);
    if (!(of instanceof GoMap)) throw fail(`can't evaluate field ${name} in type ${typeName(of)}`);
    if (of.has(name)) return of.get(name);
    if (this.#missingKey === 'error') throw fail(`map has no entry for key ${JSON.stringify(name)}`);
    this.#noteMissingKey(of, name);
    return this.#missingKey === 'zero' ? of.zero : undefined;
  }
}

function* counted(count: number): Generator<readonly [Value, Value]> {
  for (let i = 0; i < count; i++) yield [i, i];
}
