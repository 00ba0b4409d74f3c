// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Composer, Lexer, Parser, Scalar } from 'yaml';
import { countCalls } from '#testing';
import { convertCompose } from '../convert/convert.ts';
import { composeNameIn } from './document.ts';
import { parseEnvFile } from './env-file.ts';
import { maxComposeBytes, projectFiles, readEnvText } from './project.ts';
import { parseUnsharedYaml } from './yaml-file.ts';
import { maxComposeDepth, maxComposeEntries } from './yaml-parser.ts';

const parse = (text: string): unknown => parseUnsharedYaml(text, 'compose.yaml');
const lines = (count: number, line: (at: number) => string): string =>
  Array.from({ length: count }, (_, at) => `${line(at)}\n`).join('');

test('a Compose file with too many keys or list items is rejected before it is parsed', (t) => {
  const next = t.mock.method(Parser.prototype, 'next');
  for (const [text, place] of [
    [lines(maxComposeEntries + 9, (at) => `k${at}: v`), `${maxComposeEntries + 1}:8`],
    [`a:\n${'-\n'.repeat(maxComposeEntries)}`, `${maxComposeEntries + 1}:2`],
    [`a: [${'[],'.repeat(maxComposeEntries + 9)}]`, '1:\\d+'],
  ] as const)
    assert.throws(
      () => parse(text),
      new RegExp(`compose.yaml:${place}: it has more than 50000 keys and list items`),
    );
  assert.equal(next.mock.callCount(), 0);
});

test('a Compose file that is nested too deeply is rejected at that depth', (t) => {
  const nested = (depth: number): string => `a: ${'['.repeat(depth - 1)}x${']'.repeat(depth - 1)}`;
  parse(nested(maxComposeDepth));
  const next = t.mock.method(Parser.prototype, 'next');
  for (const text of [nested(maxComposeDepth + 1), nested(20_000), `a:\n ${'- '.repeat(20_000)}x`]) {
    next.mock.resetCalls();
    assert.throws(() => parse(text), /compose.yaml:\d+:\d+: .* nested deeper than 100 levels/);
    assert.ok(next.mock.callCount() < 3 * maxComposeDepth);
  }
});

test('the rest of a long file is not read once its brackets are too deep', (t) => {
  const { lex } = Lexer.prototype;
  let lexemes = 0;
  t.mock.method(Lexer.prototype, 'lex', function* (this: Lexer, source: string) {
    for (const lexeme of lex.call(this, source)) {
      lexemes += 1;
      yield lexeme;
    }
  });
  assert.throws(() => parse(`a: ${'[{'.repeat(maxComposeEntries)}`), /:1:\d+: .* deeper than 100 levels/);
  assert.ok(lexemes < 3 * maxComposeDepth);
});

test('ten times the variables take ten times the calls to convert', async () => {
  const callsFor = (count: number): Promise<number> => {
    const names = Array.from({ length: count }, (_, at) => `K${at}`);
    const variables = Object.fromEntries(names.map((name) => [name, 'v']));
    const envFile = `BASE=b\n${lines(count, (at) => `F${at}=\${BASE}${at}`)}`;
    const environment = lines(count, (at) => `      K${at}: \${K${at}}`);
    return countCalls(() =>
      convertCompose({
        text: `services:\n  web:\n    image: web\n    env_file: a.env\n    environment:\n${environment}`,
        variables,
        cluster: { values: {}, unreadable: names, fixed: [] },
        files: {
          ...projectFiles('/', variables),
          envFile: (path, _, scope) => parseEnvFile(envFile, path, {}, scope),
        },
      }),
    );
  };
  const few = await callsFor(50);
  const many = await callsFor(500);
  assert.ok(many <= 10 * few, `${few} and ${many} calls`);
});

test('ten times the keys and aliases are looked at ten times as often', () => {
  // The library tells each node's kind by this property.
  const kind = Symbol.for('yaml.node.type');
  const looksAt = (count: number): number => {
    let looks = 0;
    const { defineProperty } = Object;
    Object.defineProperty = (object, name, descriptor) => {
      if (name !== kind || !(object instanceof Scalar)) return defineProperty(object, name, descriptor);
      const get = (): unknown => {
        looks += 1;
        return descriptor.value;
      };
      return defineProperty(object, name, { get });
    };
    try {
      parse(lines(count, (at) => `k${at}: &a${at} v\nj${at}: &b${at} [*a${at}]\nl${at}: *b${at}`));
    } finally {
      Object.defineProperty = defineProperty;
    }
    return looks;
  };
  const few = looksAt(30);
  assert.ok(few > 0 && looksAt(300) <= 10 * few);
});

test('a repeated key is rejected, but not a repeated merge', () => {
  assert.throws(() => parse('a:\n  b: 1\n  "b": 2\n'), /compose.yaml:3:3: Map keys must be unique/);
  assert.deepEqual(parse('a: &a { x: y }\nb: &b { z: y }\nc:\n  <<: *a\n  <<: *b\n'), {
    a: { x: 'y' },
    b: { z: 'y' },
    c: { x: 'y', z: 'y' },
  });
});

test('an env file without end, or with too many variables, is rejected', () => {
  assert.throws(
    () => readEnvText('/', ['/dev/zero'], {}),
    new RegExp(`larger than ${maxComposeBytes} bytes`),
  );
  assert.throws(
    () => parseEnvFile('A=b\n'.repeat(50_001), '.env'),
    /\.env: it has more than 50000 variables/,
  );
});

test("a file is parsed once for all conversions, and not for the name of a project that it can't have", (t) => {
  const compose = t.mock.method(Composer.prototype, 'compose');
  const text = 'services:\n  web: { image: parsed-once, container_name: web }\n';
  assert.equal(composeNameIn([{ text, filename: 'compose.yaml' }], {}), '');
  assert.equal(compose.mock.callCount(), 0);
  assert.equal(convertCompose({ text }).hcl, convertCompose({ text }).hcl);
  assert.equal(compose.mock.callCount(), 1);
  assert.equal(composeNameIn([{ text: '"n\\x61me": shop', filename: 'compose.yaml' }], {}), 'shop');
});
