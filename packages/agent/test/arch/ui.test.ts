// SPDX-License-Identifier: MPL-2.0
// Checks that the web UI follows the same size limits as the agent, and its own layering.

import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { test } from 'node:test';
import { cyclesOf } from './cycles.ts';
import { parseImports, root, stripComments } from './sources.ts';

const uiRoot = join(root, 'packages/ui/src');

interface UiSource {
  readonly path: string;
  readonly text: string;
  readonly code: string;
  /** The imported UI files, relative to packages/ui/src. */
  readonly imports: readonly string[];
}

const sources: readonly UiSource[] = globSync('**/*.{ts,tsx}', { cwd: uiRoot })
  .sort()
  .map((path) => {
    const text = readFileSync(join(uiRoot, path), 'utf8');
    const code = stripComments(text);
    const named = parseImports(code).map(({ specifier }) => specifier);
    return {
      path,
      text,
      code,
      imports: named
        .filter((name) => name.startsWith('.'))
        .map((name) => normalize(join(dirname(path), name))),
    };
  });
const product = sources.filter(({ path }) => !path.endsWith('.test.ts'));

test('the scan covers the web UI', () => assert.ok(product.length > 30, `scanned ${product.length} files`));

/** Each layer may import those before it, and itself. */
const layers: readonly (readonly string[])[] = [
  ['strings'],
  ['design'],
  ['live'],
  ['app'],
  ['objects'],
  ['widgets'],
  ['pages'],
  ['main.tsx', 'first.ts'],
];
const layerOf = (path: string): number =>
  layers.findIndex((names) => names.includes(path.split('/')[0] ?? ''));

test('layers import only from lower layers', () => {
  const wrong = product.flatMap(({ path, imports }) =>
    imports
      .filter((to) => {
        const isSameRoom = to.split('/')[0] === path.split('/')[0];
        return !isSameRoom && layerOf(to) >= layerOf(path);
      })
      .map((to) => `${path}: ${to}`),
  );
  assert.deepEqual(wrong, []);
  assert.deepEqual(
    product.filter(({ path }) => layerOf(path) < 0).map(({ path }) => path),
    [],
  );
});

for (const [name, nodeOf] of [
  ['files', (path: string): string => path],
  ['directories', dirname],
] as const)
  test(`the ${name} form no import cycle, type imports included`, () => {
    const graph = new Map<string, Set<string>>();
    for (const { path, imports } of product)
      graph.set(nodeOf(path), new Set([...(graph.get(nodeOf(path)) ?? []), ...imports.map(nodeOf)]));
    assert.deepEqual(cyclesOf(graph), []);
  });

test('page areas do not import each other', () => {
  const areaOf = (path: string): string => path.split('/').slice(0, 2).join('/');
  const wrong = product
    .filter(({ path }) => /^pages\/[^/]+\//.test(path))
    .flatMap(({ path, imports }) =>
      imports
        .filter((to) => to.startsWith('pages/') && areaOf(to) !== areaOf(path))
        .map((to) => `${path}: ${to}`),
    );
  assert.deepEqual(wrong, []);
});

test('source files are within the line limit', () => {
  const lines = (code: string): number => code.split('\n').filter((line) => line.trim() !== '').length;
  const large = sources.filter(({ code, text }) => lines(code) > 400 && !/^\/\/ size: \S/m.test(text));
  assert.deepEqual(
    large.map(({ path }) => path),
    [],
  );
});

test('every file has the license header and a kebab-case name', () => {
  const wrong = sources.filter(
    ({ path, text }) =>
      !text.startsWith('// SPDX-License-Identifier: MPL-2.0\n') ||
      !/^[a-z0-9-]+(\.test)?\.tsx?$/.test(path.split('/').at(-1) ?? '') ||
      /\/(utils?|helpers?|types|misc|common)\.tsx?$/.test(path),
  );
  assert.deepEqual(
    wrong.map(({ path }) => path),
    [],
  );
});

interface Ban {
  readonly what: string;
  readonly pattern: RegExp;
  readonly except?: readonly string[];
}

const bans: readonly Ban[] = [
  { what: 'text as markup', pattern: /innerHTML|outerHTML|insertAdjacentHTML|document\.write/ },
  { what: 'eval', pattern: /\beval\(|new Function\(/ },
  {
    what: 'a request past the api client',
    pattern: /(?<![.\w])fetch\(|XMLHttpRequest|EventSource\(/,
    except: ['app/session/fetch-transport.ts', 'app/session/early.ts'],
  },
  { what: 'storage of secrets', pattern: /sessionStorage|indexedDB/, except: ['app/session/session.ts'] },
  { what: 'storage', pattern: /localStorage/, except: ['design/preferences.ts'] },
  { what: 'another host', pattern: /['"`]https?:\/\/(?!www\.w3\.org)/ },
  { what: 'left-over mark', pattern: /\b(TODO|FIXME|XXX)\b/ },
];

test('source files contain no banned patterns', () => {
  const wrong = product.flatMap(({ path, code }) =>
    bans
      .filter(({ pattern, except }) => !except?.includes(path) && pattern.test(code))
      .map(({ what }) => `${path}: ${what}`),
  );
  assert.deepEqual(wrong, []);
});

test('UI strings are defined in strings/, and counts have a singular and a plural', () => {
  const elsewhere = product
    .filter(({ path }) => path.endsWith('.tsx') && !path.startsWith('pages/design/'))
    .flatMap(({ path, code }) =>
      [
        ...code.matchAll(
          /\b(?:title|label|hint|word|text|aria-label)="[A-Z][^"]*"|^\s+[A-Z][a-z]+(?: [a-z]+)+[.:]?$/gm,
        ),
      ].map(([words]) => `${path}: ${words.trim()}`),
    );
  assert.deepEqual(elsewhere, []);
  const onlyMany = product
    .filter(({ path }) => path.startsWith('strings/'))
    .flatMap(({ path, code }) =>
      [...code.matchAll(/\$\{(?:count|all|total)(?:\.toLocaleString\([^)]*\))?\} [a-z ]*[a-z]s\b/g)].map(
        ([words]) => `${path}: ${words}`,
      ),
    );
  assert.deepEqual(onlyMany, []);
});
