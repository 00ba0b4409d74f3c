// SPDX-License-Identifier: MPL-2.0
// Finds misspelled and duplicate keys in a JSON job, which decoding would silently ignore.

import { fieldName, JobSpec, type Schema } from '@serai/api';
import { didYouMean, runToCompletion, type SlicedWork } from '#base';

/** Maximum number of problems reported about the keys of one JSON document. Further ones are omitted. */
const maxProblems = 20;

/** Strings, brackets and commas; everything else is a number, a word or a blank. */
const token = /"(?:[^"\\]|\\.)*"?|[{}[\],]/g;

/** Matches an empty value. Ignoring an unknown key with one loses nothing. */
const emptyValue = /\s*:\s*(?:null|false|0|""|\[\s*\]|\{\s*\})\s*[,}]/y;

/** Fields that API clients send and stored objects have elsewhere, or not. */
const known: Readonly<Record<string, readonly string[]>> = {
  Service: ['id', 'checkrestart'],
  ServiceCheck: ['id'],
};

interface Frame {
  readonly schema: Schema | undefined;
  readonly path: string;
  readonly isObject: boolean;
  readonly seen: Set<string>;
  /** The schema of the next value. */
  next: Schema | undefined;
  nextPath: string;
  index: number;
  atKey: boolean;
}

/**
 * Returns messages about unknown and duplicate keys in a job. `text` must be valid JSON: the job, or an object that
 * holds it as `Job`.
 */
export function jobKeyProblems(text: string): string[] {
  return runToCompletion(jobKeyProblemsInSlices(text));
}

/**
 * Finds unknown and duplicate keys in a JSON job, pausing regularly so that a large job does not block the event loop.
 */
export function jobKeyProblemsInSlices(text: string): SlicedWork<string[]> {
  const body: Schema = { kind: 'struct', fields: { Job: JobSpec } };
  const wrapped = /^\s*\{\s*"/.test(text) && /"Job"\s*:\s*\{/.test(text);
  return new KeyReader(text).read(wrapped ? body : JobSpec, wrapped ? '' : 'Job');
}

/** Tokens per slice: a few milliseconds of work. */
const tokensPerSlice = 20_000;

class KeyReader {
  readonly #text: string;
  readonly #problems: string[] = [];
  readonly #frames: Frame[] = [];

  constructor(text: string) {
    this.#text = text;
  }

  *read(schema: Schema, path: string): SlicedWork<string[]> {
    let tokens = 0;
    let top: { schema: Schema | undefined; path: string } = { schema, path };
    for (const { 0: found, index } of this.#text.matchAll(token)) {
      tokens += 1;
      if (tokens % tokensPerSlice === 0) yield;
      const frame = this.#frames.at(-1);
      if (found === '{' || found === '[') {
        if (frame) top = this.#valueOf(frame);
        this.#open(found === '{', top);
      } else if (found === '}' || found === ']') this.#frames.pop();
      else if (found === ',') {
        if (frame) {
          frame.atKey = frame.isObject;
          frame.index += 1;
        }
      } else if (frame?.atKey) {
        frame.atKey = false;
        this.#key(frame, found, index);
        if (this.#problems.length >= maxProblems) break;
      }
    }
    return this.#problems;
  }

  #valueOf(frame: Frame): { schema: Schema | undefined; path: string } {
    if (frame.isObject) return { schema: frame.next, path: frame.nextPath };
    return { schema: frame.schema?.of?.(), path: `${frame.path}[${frame.index}]` };
  }

  #open(isObject: boolean, { schema, path }: { schema: Schema | undefined; path: string }): void {
    const pointed = schema?.kind === 'pointer' ? schema.of?.() : schema;
    const seen = new Set<string>();
    const start = { next: undefined, nextPath: '', index: 0, atKey: isObject };
    this.#frames.push({ schema: pointed, path, isObject, seen, ...start });
  }

  #key(frame: Frame, quoted: string, at: number): void {
    const key = JSON.parse(quoted) as string;
    const { schema } = frame;
    const isStruct = schema?.kind === 'struct';
    const name = isStruct ? fieldName(schema, key) : key;
    frame.nextPath = frame.path === '' ? (name ?? key) : `${frame.path}.${name ?? key}`;
    frame.next = isStruct ? schema.fields?.[name ?? ''] : schema?.of?.();
    if (frame.seen.has(name ?? key))
      this.#add(at, `${frame.nextPath} is written twice; only the last one counts`);
    frame.seen.add(name ?? key);
    if (name !== undefined || this.#isKnown(schema, key, at + quoted.length)) return;
    const hint = didYouMean(key, Object.keys(schema?.fields ?? {}));
    this.#add(at, `${frame.nextPath} is not a field of a job and is ignored.${hint}`);
  }

  #isKnown(schema: Schema | undefined, key: string, end: number): boolean {
    // Keys beside the job belong to the request.
    if (schema?.name === undefined || known[schema.name]?.includes(key.toLowerCase())) return true;
    emptyValue.lastIndex = end;
    return emptyValue.test(this.#text);
  }

  #add(at: number, problem: string): void {
    let line = 1;
    for (
      let feed = this.#text.indexOf('\n');
      feed >= 0 && feed < at;
      feed = this.#text.indexOf('\n', feed + 1)
    )
      line++;
    this.#problems.push(`line ${line}: ${problem}`);
  }
}
