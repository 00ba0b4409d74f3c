// SPDX-License-Identifier: MPL-2.0
// Finds regular expressions in the sources that take more than linear time, by running each on repetitions of its own parts.
// It measures time, so it is part of `npm run nightly` and not of `npm test`.

import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '../../../..');
/** Length of each input, in characters. A linear expression needs well under a millisecond for it. */
const inputLength = 8_000;
/** CPU time on one input above which an expression is reported, in milliseconds. */
const maxCpuMs = 8;

const literalPattern =
  /(?<=[(,=:[!&|?>] ?|return |^ +)\/(?![/*])((?:\[(?:[^\]\\\n]|\\.)*\]|[^/\\\n[]|\\.)+)\/([dgimsuvy]*)(?=[.,;)\]\s]|$)/g;

/** Returns strings that parts of the expression match: its literal runs, and a sample of each common character class. */
function partsOf(source: string): string[] {
  const runs = source
    .replace(/\\([sdwtn])/g, (_, name: string) => ({ s: ' ', d: '1', w: 'a', t: '\t', n: '\n' })[name] ?? '')
    .match(/(?:\\[^a-zA-Z]|[^\\^$*+?()[\]{}|])+/g);
  const literals = (runs ?? []).map((run) => run.replace(/\\(.)/g, '$1'));
  return [
    ...new Set([
      'a',
      '1',
      ' ',
      '\n',
      ...literals,
      ...literals.flatMap((run) => [...run.slice(0, 1), ...run.slice(-1)]),
    ]),
  ].slice(0, 16);
}

function* inputsFor(source: string): Generator<string> {
  const parts = partsOf(source);
  const pump = (unit: string): string => unit.repeat(Math.ceil(inputLength / unit.length));
  for (const first of ['', ...parts]) {
    for (const second of parts) {
      yield `${first}${pump(second)}\u0001`;
      if (first !== '') yield `${pump(first + second)}\u0001`;
    }
  }
}

function isSlow(pattern: RegExp, input: string): boolean {
  const start = performance.now();
  input.replace(pattern, '');
  if (performance.now() - start < maxCpuMs) return false;
  const before = process.threadCpuUsage();
  input.replace(pattern, '');
  return process.threadCpuUsage(before).user / 1000 >= maxCpuMs;
}

const files = globSync('packages/{agent,api}/src/**/*.ts', {
  cwd: root,
  exclude: ['**/*.test.ts', '**/testing/**'],
});
for (const file of files.sort()) {
  for (const [index, line] of readFileSync(join(root, file), 'utf8').split('\n').entries()) {
    if (/^\s*(\/\/|\/?\*)/.test(line)) continue;
    for (const [, source = '', flags] of line.matchAll(literalPattern)) {
      if (!/[*+]|,\}/.test(source)) continue;
      let pattern: RegExp;
      try {
        pattern = new RegExp(source, flags);
      } catch {
        continue;
      }
      const slow = inputsFor(source).find((input) => isSlow(pattern, input));
      if (slow === undefined) continue;
      console.log(`${file}:${index + 1}: ${pattern} is slow on ${JSON.stringify(slow.slice(0, 12))}…`);
      process.exitCode = 1;
    }
  }
}
