// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { test } from 'node:test';
import { TemplateError } from '../go/template-error.ts';
import { renderRequest } from './render-request.ts';

const seed = Buffer.alloc(32, 7);

function render(text: string, denied: readonly string[] = []): string {
  const request = {
    source: Buffer.from(text),
    options: { name: 't', left: '', right: '', strict: false, denied },
    namespace: 'default',
    region: 'global',
    env: { SECRET: 'canary' },
    nowMs: 0,
    seed,
    data: new Map(),
    isEnv: false,
  };
  const sockaddr = (template: string): string => {
    throw new TemplateError({ name: 'sockaddr', text: template, offset: 3 }, `bad: ${template}`);
  };
  return Buffer.from(renderRequest(request, { sockaddr }).bytes).toString();
}

// Covers, among other limits, `maxRenderedBytes` and `maxTemplateDependencies`.
test('oversized values are rejected before they are built, with their position', () => {
  const doubled = '{{ $a := sprig_list 1 }}{{ range loop 40 }}{{ $a = sprig_list $a $a }}{{ end }}';
  const cases: readonly (readonly [string, RegExp])[] = [
    [`${doubled}{{ toJSON $a }}`, /t:1:\d+: .*toJSON: the value has more than 5000000 nested items/],
    [`${doubled}{{ $a }}`, /t:1:\d+: .*more than 5000000 nested items/],
    ['{{ $m := sprig_dict }}{{ sprig_set $m "m" $m }}', /contains itself/],
    ['{{ sprig_split "" (sprig_repeat 16000000 "x") }}', /longer than 1000000 items/],
    ['{{ sprig_randAlpha 16000000 }}', /more than 5000000 steps/],
    ['{{ $s := sprig_repeat 16000000 "x" }}{{ print $s $s $s $s $s }}', /more than 67108864 characters/],
    ['{{ regexMatch "((a{30}){30}){30}" "a" }}', /regular expression is too large/],
    ['{{ range loop 3 }}{{ sprig_repeat 16000000 "x" }}{{ end }}', /output is larger than 32 MiB/],
    ['{{ range loop 5001 }}{{ key (print .) }}{{ end }}', /5001 dependencies/],
    ['{{ key (sprig_repeat 3000000 "k") }}', /arguments of its dependencies exceed/],
  ];
  for (const [text, message] of cases) assert.throws(() => render(text), message, text);
});

test('ordinary loops and regular expressions are within the limits', () => {
  const uuid = '^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$';
  assert.equal(render(`{{ regexMatch "${uuid}" "123e4567-e89b-12d3-a456-426614174000" }}`), 'true');
  const built = '{{ $l := sprig_list }}{{ range loop 5000 }}{{ $l = sprig_append $l . }}{{ end }}';
  const read =
    '{{ range $l }}{{ if and (in $l .) (eq (index $l .) (len $l | subtract 1)) }}{{ . }}{{ end }}{{ end }}';
  assert.equal(render(built + read), '4999');
});

test('functions that would act as the agent fail even with an empty denylist', () => {
  const calls = [
    'plugin "id"',
    'writeToFile "x" "" "" "0644" "x"',
    'sprig_env "PATH"',
    'sprig_expandenv "$PATH"',
  ];
  for (const call of [...calls, 'sprig_getHostByName "localhost"'])
    assert.throws(() => render(`{{ ${call} }}`), /error calling/, call);
  assert.equal(render('{{ env "PATH" }}'), '');
});

test('an error of sockaddr names its place, and quotes its input only if that is written in the template', () => {
  assert.throws(() => render('{{ sockaddr "Nope" }}'), /template: t:1:4: .*bad: \{\{ Nope \}\}/);
  assert.throws(
    () => render('{{ sockaddr (env "SECRET") }}'),
    /sockaddr: the address template is not valid$/,
  );
});

test('random functions derive their bytes from the seed as earlier releases did', () => {
  const expected = createHmac('sha256', seed).update('1 0 t').digest('base64');
  assert.equal(render('{{ sprig_randBytes 32 }}'), expected);
});

test('trimming removes U+0085 and keeps a byte order mark, as in Go', () => {
  for (const call of ['trimSpace', 'sprig_trim', 'split "," | join ","'])
    assert.equal(render(`[{{ " \\u0085a\\ufeff\\n" | ${call} }}]`), '[a\ufeff]', call);
});

test('the function denylist takes names and glob patterns', () => {
  const denied = ['sprig_*', 'env', 'unknown'];
  for (const text of ['{{ sprig_upper "x" }}', '{{ sprig_env "SECRET" }}', '{{ env "SECRET" }}'])
    assert.throws(() => render(text, denied), /function is disabled/, text);
  assert.equal(render('{{ toUpper "x" }}', denied), 'X');
});
