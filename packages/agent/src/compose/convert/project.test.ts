// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { composeNames } from '../read/names.ts';
import { composeEnvFiles, findComposeFiles, readProjectEnv } from '../read/project.ts';
import { convertCompose } from './convert.ts';

test('env files are chosen and merged as Compose does', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-env-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const files = { '.env': 'A=dot', a: 'A=a\nB=a', b: 'B=b-$A', c: 'B=c\nA=$B' };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const read = (given: readonly string[], env: Record<string, string> = {}) => {
    const { A, B } = readProjectEnv(directory, composeEnvFiles(directory, given, env), env);
    return [A, B];
  };
  assert.deepEqual(read([]), ['dot', undefined]);
  assert.deepEqual(read(['a', 'b']), ['a', 'b-a']);
  assert.deepEqual(read(['a', 'b'], { A: 'shell' }), ['shell', 'b-shell']);
  assert.deepEqual(read(['a', 'c']), ['c', 'c']);
  assert.deepEqual(read([], { COMPOSE_ENV_FILES: 'a,b' }), ['a', 'b-a']);
  assert.deepEqual(read(['a'], { COMPOSE_ENV_FILES: 'b' }), ['a', 'a']);
  assert.deepEqual(read([], { COMPOSE_DISABLE_ENV_FILE: '1' }), [undefined, undefined]);
});

// maxStopGraceMs
test('a stop_grace_period that nodes shorten by default is reported', () => {
  const remarks = (period: string): string =>
    convertCompose({ text: `services: { db: { image: x, stop_grace_period: ${period} } }` })
      .findings.map((each) => each.text)
      .join();
  assert.match(remarks('90m'), /db: is killed 1h after .+ max_kill_timeout = "90m"/);
  assert.doesNotMatch(remarks('2m'), /max_kill_timeout/);
});

test('the Compose file is found in the nearest parent directory', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-files-'));
  t.after(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, 'app/src'), { recursive: true });
  for (const name of ['compose.yaml', 'app/docker-compose.yml', 'app/docker-compose.override.yml'])
    writeFileSync(join(directory, name), '');
  assert.deepEqual(findComposeFiles(directory, {}), ['compose.yaml']);
  assert.deepEqual(findComposeFiles(join(directory, 'app/src'), {}), [
    '../docker-compose.yml',
    '../docker-compose.override.yml',
  ]);
});

test('unquoted dates in the environment get the values that Compose 5.5.1 gives them', () => {
  for (const [written, expected] of [
    ['2024-01-02', '2024-01-02 00:00:00 +0000 UTC'],
    ['2024-1-2 3:04:05', '2024-01-02 03:04:05 +0000 UTC'],
    ['2024-01-02T03:04:05Z', '2024-01-02 03:04:05 +0000 UTC'],
    ['2024-01-02T03:04:05.50+02:00', '2024-01-02 03:04:05.5 +0200 +0200'],
    ['2024-01-02T03:04:05+00:00', '2024-01-02 03:04:05 +0000 UTC'],
    ['"2024-01-02"', '2024-01-02'],
    ['2024-02-30', '2024-02-30'],
    ['2024-01-02T03:04:05', '2024-01-02T03:04:05'],
  ]) {
    const text = `services:\n  a:\n    image: x\n    environment:\n      AT: ${written}`;
    assert.equal(convertCompose({ text }).environments.get('a')?.get('AT'), expected);
  }
});

test('a secret whose name has hyphens goes to the variable', () => {
  const text = 'services: { a: { image: x, environment: { spring.mail.api-key: hunter22 } } }';
  const { hcl, secrets } = convertCompose({ text });
  assert.match(hcl, /^ *spring\.mail\.api-key=\{\{ \.a__spring_mail_api_key\./m);
  assert.deepEqual([hcl.includes('hunter22'), secrets?.includes('hunter22')], [false, true]);
});

test('an explicit project name keeps its capitals, as the volumes of a Swarm stack do', () => {
  const text = 'services: { db: { image: x, volumes: ["data:/data"] } }\nvolumes: { data: {} }';
  const { job, findings } = convertCompose({ text, variables: { COMPOSE_PROJECT_NAME: 'Crm' } });
  assert.equal(job, 'crm');
  assert.match(findings.map((each) => each.text).join(), /Docker volume Crm_data/);
  assert.equal(composeNames({ text, directoryName: 'Shop' }).project, 'shop');
});
