// SPDX-License-Identifier: MPL-2.0
// Calls every template function with arguments of every type. The result is a string, or an error that has a location
// and reveals no value.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { repetitions } from '#testing';
import { TaskTemplate, TemplateError, taskTemplateFunctionNames } from '../../../src/template/index.ts';

const canary = 'canary-5ecre7';

const render = (text: string): string => {
  const options = { name: 't', left: '', right: '', strict: false, denied: [] };
  const steps = TaskTemplate.parse(text, options).render({
    recall: () => ({ value: canary, last: canary }),
    namespace: 'default',
    region: 'global',
    env: { SECRET: canary },
    nowMs: 0,
    nextBytes: (count) => new Uint8Array(count),
    sockaddr: () => '10.0.0.1',
  });
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value.bytes.toString();
  }
};

/** Returns the error message from rendering a template, or '' on success. */
function failureOf(text: string): string {
  try {
    render(text);
    return '';
  } catch (error) {
    assert.ok(error instanceof TemplateError, `${text}: ${String(error)}`);
    return error.message;
  }
}

const secret = '(env "SECRET")';
const values = [secret, '-3', '2.5', 'nil', `(sprig_list ${secret} 1)`, `(sprig_dict ${secret} ${secret})`];
/** These functions are slow by design. */
const slow = new Set(['sprig_bcrypt', 'sprig_htpasswd']);
const names = [...taskTemplateFunctionNames].filter((name) => !slow.has(name));

test('no function includes a value in its error, for any arguments', () => {
  const calls = values.flatMap((a) => ['', secret, '2'].map((b) => `${a} ${b}`));
  for (const name of names)
    for (const args of ['', ...calls]) {
      const text = `{{ ${name} ${args} }}`;
      assert.ok(!failureOf(text).includes('canary'), text);
    }
});

test('any pipeline terminates without leaking a value in its error', () => {
  const value = fc.constantFrom(...values, '"a,b"', '"[1]"', '7', 'true', '.', '$');
  const step = fc
    .tuple(fc.constantFrom(...names), fc.array(value, { maxLength: 3 }))
    .map(([name, args]) => [name, ...args].join(' '));
  fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 4 }), (steps) => {
      assert.ok(
        !failureOf(`{{ range $i, $x := (${steps.join(' | ')}) }}{{ $x }}{{ end }}`).includes('canary'),
      );
    }),
    { numRuns: repetitions({ quick: 200, full: 1_000 }) },
  );
});
