// SPDX-License-Identifier: MPL-2.0
// Runs a program against the agent's sources with some files added or changed. The changes exist only in that process, so
// all other files come from the compile cache.

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { sourceRoot } from './sources.ts';

/** The agent's sources with changes. Paths are relative to packages/agent/src. */
export interface ChangedSources {
  add(path: string, text: string): void;
  /** Adds the line `entry` to a list, before the line `before`, and imports it from `from`. */
  addLine(path: string, of: { readonly entry: string; readonly before: string; readonly from: string }): void;
  /** Runs a program in packages/agent/src and parses its output as JSON. */
  run(program: string): Promise<unknown>;
}

const loader = `
import { registerHooks } from 'node:module';
const files = new Map(JSON.parse(process.argv[1]));
registerHooks({
  resolve(specifier, context, next) {
    const url = URL.parse(specifier, context.parentURL)?.href;
    return files.has(url) ? { url, shortCircuit: true } : next(specifier, context);
  },
  load: (url, context, next) =>
    files.has(url) ? { format: 'module-typescript', source: files.get(url), shortCircuit: true } : next(url, context),
});
await import(process.argv[2]);`;

const urlOf = (path: string): string => pathToFileURL(join(sourceRoot, path)).href;

/** Starts a set of changes to the agent's sources. Nothing is written to disk. */
export function changeSources(): ChangedSources {
  const files = new Map<string, string>();
  const add = (path: string, text: string): void => void files.set(urlOf(path), text);
  return {
    add,
    addLine: (path, { entry, before, from }) => {
      const text = readFileSync(join(sourceRoot, path), 'utf8');
      if (!text.includes(`\n${before}`)) throw new Error(`${path} has no line ${JSON.stringify(before)}`);
      const lines = text.replace(`\n${before}`, `\n  ${entry},\n${before}`);
      add(path, `import { ${entry} } from '${from}';\n${lines}`);
    },
    run: async (program) => {
      add('program.ts', program);
      const args = ['--input-type=module', '--eval', loader, JSON.stringify([...files]), urlOf('program.ts')];
      const { stdout } = await promisify(execFile)(process.execPath, args);
      return JSON.parse(stdout);
    },
  };
}
