// SPDX-License-Identifier: MPL-2.0
// CLI transcripts: `scripts/*.txt` contain commands after "> ", each followed by its last reviewed output. "! " marks
// stderr. UPDATE_GOLDEN=1 rewrites the outputs. Review the diff afterwards.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { visibleLength } from '../../../src/cli/output/width.ts';
import { Stage } from './stage.ts';

process.env['TZ'] = 'UTC';
const scripts = new URL('./scripts/', import.meta.url);
const files = fileURLToPath(new URL('./files', import.meta.url));

/** Reruns a script and returns it with the same commands and comments, and the current outputs. */
async function rerun(t: TestContext, text: string): Promise<string> {
  const stage = await Stage.open(t, files);
  const out: string[] = [];
  for (const line of text.split('\n')) {
    if (line.startsWith('#')) out.push(`${line}\n`);
    if (!line.startsWith('> ')) continue;
    const printed = await stage.run(line.slice(2));
    out.push(`${line}\n${printed}${printed === '' ? '' : '\n'}`);
  }
  return out.join('').replace(/\n{3,}> /g, '\n\n> ');
}

const names = readdirSync(scripts).filter((name) => name.endsWith('.txt'));

test('the transcript set is not empty', () => {
  assert.ok(names.length >= 5);
});

for (const name of names) {
  test(`transcript ${name}`, async (t) => {
    const file = new URL(name, scripts);
    const expected = readFileSync(file, 'utf8');
    const actual = await rerun(t, expected);
    if (process.env['UPDATE_GOLDEN'] === '1') writeFileSync(file, actual);
    else assert.equal(actual, expected);
  });
}

/**
 * Lines that exceed 80 columns in Nomad too: tables with full IDs, the widest tables, monitor and error messages, JSON
 * and flag help. All other lines must fit.
 */
const wideByNature: readonly RegExp[] = [
  /\w{8}-0000-0000-0000-000000000000/,
  /^(! )? *(==> )?( {4})?2026-01-02T\d\d:\d\d:\d\dZ: /,
  /^(Task Group|ID|Node|Name) {2}/,
  /^ +(Task Group|app) {2}/,
  /^(app|front|back|id\d{6}) {2}/,
  /^test\.global {2}/,
  /^(! | {2}! )/,
  /^[~>#]/,
  /^ *"/,
];

test("transcripts fit in 80 columns wherever Nomad's output does", () => {
  const wrong: string[] = [];
  for (const name of names) {
    for (const line of readFileSync(new URL(name, scripts), 'utf8').split('\n')) {
      if (visibleLength(line) > 80 && !wideByNature.some((form) => form.test(line)))
        wrong.push(`${name}: ${line}`);
    }
  }
  assert.deepEqual(wrong, []);
});
