// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { any, int, list, map, ptr, str, struct } from '@serai/api';
import { toTemplateValue } from '../values/convert.ts';
import { maxTemplateCalls, maxTemplateDepth, maxTemplateLength, maxTemplateSteps } from '../values/limits.ts';
import { builtinFunctions } from './builtin.ts';
import { extraFunctions } from './extra.ts';
import { GoTemplate } from './go-template.ts';
import { TemplateError } from './template-error.ts';

const run = (text: string, data: unknown = {}): string =>
  GoTemplate.parse('format', text).run(toTemplateValue(data));
const failure = (text: string, data: unknown = {}): string => {
  try {
    run(text, data);
  } catch (error) {
    assert.ok(error instanceof TemplateError, String(error));
    return error.message;
  }
  return 'no error';
};

test('an error reports its line and column', () => {
  assert.equal(failure('a\n  {{ nope }}'), 'template: format:2:6: function "nope" not defined');
  assert.equal(failure('{{ .A'), 'template: format:1:6: unclosed action');
  assert.equal(
    failure('é{{ if .A }}x'),
    'template: format:1:14: unexpected end of the template: {{if}} has no {{end}}',
  );
  assert.equal(
    failure('{{ len 3 }}'),
    'template: format:1:4: executing "format": error calling len: len of type int',
  );
});

test("an error inside a named template reports the template's name", () => {
  const text = '{{define "row"}}{{index . 9}}{{end}}\n{{template "row" .List}}';
  assert.equal(
    failure(text, { List: [1] }),
    'template: format:1:19: executing "row": error calling index: index out of range: there are 1',
  );
});

const Task = struct('Task', { Name: str, Config: map(any) });
const Job = struct('Job', { ID: str, Count: int, Meta: map(str), Tasks: list(ptr(Task)), Parent: ptr(Task) });
const job = toTemplateValue(
  { ID: 'web', Count: 3, Meta: null, Tasks: [{ Name: 'a', Config: { n: 1 } }], Parent: null },
  Job,
);
const onJob = (text: string): string => GoTemplate.parse('format', text).run(job);

test('an unknown API field is an error, but a missing map key renders as no value', () => {
  assert.throws(
    () => onJob('{{.Nme}}'),
    /format:1:3: executing "format": <\.Nme>: can't evaluate field Nme in type \*api\.Job/,
  );
  assert.throws(() => onJob('{{range .Tasks}}{{.Nme}}{{end}}'), /in type \*api\.Task/);
  assert.throws(() => onJob('{{.Parent.Name}}'), /<\.Parent\.Name>: nil data; no entry for key "Name"/);
  assert.equal(onJob('{{.Meta.none}}'), '<no value>');
  assert.equal(onJob('{{range .Tasks}}{{.Config.n}} {{.Config.m}}{{end}}'), '1 <no value>');
});

test('json serializes an object as the API does', () => {
  assert.equal(onJob('{{json .Tasks}}'), '[{"Name":"a","Config":{"n":1}}]');
  assert.equal(onJob('{{toJSON .Meta}}'), 'null');
  assert.equal(run('{{json .}}', { b: 1, a: [true, null, 'x'] }), '{"b":1,"a":[true,null,"x"]}');
  assert.equal(run('{{toPrettyJson .}}', { a: 1 }), '{\n  "a": 1\n}');
});

test('additional functions take the piped value as their last argument', () => {
  for (const [text, expected] of [
    ['{{.l | join ", "}}', 'b, a'],
    ['{{join "-" .l}}', 'b-a'],
    ['{{"a,b" | split ","}}', '[a b]'],
    ['{{upper "x"}}{{lower "Y"}}{{toUpper "z"}}{{toLower "W"}}', 'XyZw'],
    ['{{trim "  a "}}|{{trimSpace " b "}}|{{trimPrefix "a" "ab"}}|{{trimSuffix "b" "ab"}}', 'a|b|b|a'],
    ['{{replace "a" "$&" "banana"}}', 'b$&n$&n$&'],
    [
      '{{hasPrefix "a" "ab"}} {{hasSuffix "a" "ab"}} {{contains "b" "abc"}} {{contains "b" .l}}',
      'true false true true',
    ],
    ['{{quote "a\\"b"}}', '"a\\"b"'],
    ['{{.none | default "x"}} {{default "x" "y"}}', 'x y'],
    [
      '{{first .l}} {{last .l}} {{keys .m}} {{values .m}} {{sort .l}} {{list 1 2}}',
      'b a [x y] [2 1] [a b] [1 2]',
    ],
    ['{{add 1 2}} {{sub 1 2}} {{mul 3 4}} {{div 7 2}}', '3 -1 12 3'],
    ['{{first .none}}', '<no value>'],
  ] as const) {
    assert.equal(run(text, { l: ['b', 'a'], m: { y: 1, x: 2 } }), expected, text);
  }
  assert.match(failure('{{div 1 0}}'), /error calling div: integer divide by zero/);
  assert.match(failure('{{join "," 3}}'), /expected a list; got int/);
  assert.match(failure('{{keys 3}}'), /expected a map; got int/);
  assert.match(failure('{{add 1 "2"}}'), /expected integer; got string/);
  assert.match(failure('{{upper .}}'), /expected string; got map/);
});

test('templates cannot access Object.prototype', () => {
  assert.match(failure('{{constructor}}'), /function "constructor" not defined/);
  assert.match(failure('{{toString}}'), /function "toString" not defined/);
  assert.equal(
    run('{{.constructor}} {{.__proto__}} {{index . "toString"}}', {}),
    '<no value> <no value> <no value>',
  );
  assert.match(failure('{{.a.length}}', { a: 'text' }), /can't evaluate field length in type string/);
});

test('exceeding the nesting, length, step or output limit is an error', () => {
  assert.match(failure(`{{${'('.repeat(300)}1${')'.repeat(300)}}}`), /levels of nesting/);
  assert.match(failure('{{if 1}}'.repeat(maxTemplateDepth + 1)), /levels of nesting/);
  assert.match(
    failure('{{define "r"}}{{template "r"}}{{end}}{{template "r"}}'),
    new RegExp(`more than ${maxTemplateCalls} nested template calls`),
  );
  assert.match(failure('{{range 99999999}}{{end}}'), new RegExp(`more than ${maxTemplateSteps} steps`));
  assert.match(failure(' '.repeat(maxTemplateLength + 1)), /longer than/);
  assert.match(failure('{{range 99999}}{{printf "%9999d" 1}}{{end}}'), /characters of output/);
});

test('the printf width is limited', () => {
  assert.equal(run('{{printf "%10000d" 1 | len}}'), '10000');
  assert.throws(() => run('{{printf "%999999999d" 1}}'), /width or precision must not exceed 10000/);
});

test('a template can be run over many values', () => {
  const template = GoTemplate.parse('format', '{{$x := .}}{{$x}}');
  assert.deepEqual(
    ['a', 'b'].map((value) => template.run(value)),
    ['a', 'b'],
  );
});

test('printf rounds an exact tie to the even digit', () => {
  assert.equal(
    run('{{ printf "%.0f %.0f %.0f %.0f %.1f %.2f %.2f" 382.5 0.5 1.5 -2.5 1.25 0.125 2.675 }}'),
    '382 0 2 -2 1.2 0.12 2.67',
  );
  assert.equal(
    run('{{ printf "%.1e %.2g %.3v %.0e %.0e %.1g" 1.25 0.125 1.125 25.0 9.5 0.0 }}'),
    '1.2e+00 0.12 1.12 2e+01 1e+01 0',
  );
});

test('printf writes more than 100 digits', () => {
  assert.equal(run('{{ printf "%.120f" 0.5 }}'), `0.5${'0'.repeat(119)}`);
});

test('a missing key is reported in whatever form it is printed, unless it has a default or a condition', () => {
  const reported = (text: string): string[] => {
    const keys: string[] = [];
    const options = { functions: { ...extraFunctions, ...builtinFunctions }, missingKey: 'zero' } as const;
    const data = toTemplateValue({ user: 'a', inner: { n: 1 } });
    const onPrintedMissingKey = (key: string): void => void keys.push(key);
    for (const _ of GoTemplate.parse('t', text).steps(data, { ...options, onPrintedMissingKey }));
    return keys;
  };
  for (const text of [
    '{{ .pw }}',
    '{{ index . "pw" }}',
    '{{ index . "inner" "pw" }}',
    '{{ printf "%.0s%s@db" .pw .user }}',
    '{{ $p := .pw }}{{ $p }}',
    '{{ or .pw "" }}',
  ])
    assert.deepEqual(reported(text), ['pw'], text);
  for (const text of [
    '{{ or .pw "none" }}',
    '{{ .pw | default "none" }}',
    '{{ if index . "pw" }}{{ .pw }}{{ end }}{{ .user }}',
    '{{ $p := .pw }}{{ if $p }}{{ $p }}{{ end }}',
    '{{ $p := or .pw "none" }}{{ $p }}',
    '{{ not .pw }}',
  ])
    assert.deepEqual(reported(text), [], text);
});
