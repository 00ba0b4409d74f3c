// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { convertCompose } from '../convert/convert.ts';
import { projectFiles, readProjectEnv } from '../read/project.ts';
import { composeJobOf } from './converted-job.ts';
import { withSwarmVariables } from './swarm-files.ts';

// The expected values are those of `docker stack deploy` on Docker 20.10, and of Docker Compose 5.5.1.
test('a Swarm stack keeps the values that Swarm gave its variables', async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'serai-swarm-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  const convert = async (given: { swarm?: boolean }, existing: object, env = {}) => {
    const variables = readProjectEnv(cwd, undefined, env);
    const text = 'name: st\nservices: {db: {image: "db:1", env_file: a, environment: {D: "${DIR:-prod}"}}}';
    const request = { swarm: given.swarm, envFiles: [], profiles: [] };
    const source = { text, variables, files: projectFiles(cwd, variables) };
    const converted = convertCompose(
      withSwarmVariables(source, { cwd, env }, request as never, existing as never),
    );
    return {
      job: composeJobOf(converted, cwd).job,
      env: Object.fromEntries(converted.environments.get('db') ?? []),
    };
  };
  const stack = { local: { hasSwarmVolumes: true } };

  writeFileSync(join(cwd, 'a'), 'A=plain\n');
  assert.deepEqual((await convert({}, stack)).env, { A: 'plain', D: 'prod' });
  writeFileSync(join(cwd, 'a'), 'A="quoted"\nB=a #b\nBARE\nUNSET\n');
  await assert.rejects(convert({}, stack), /Pass -swarm/);
  writeFileSync(join(cwd, '.env'), 'DIR=dev\n');

  const swarm = await convert({ swarm: true }, stack);
  assert.deepEqual(swarm.env, { A: '"quoted"', B: 'a #b', D: 'prod' });
  assert.deepEqual((await convert({}, { ...stack, job: swarm.job })).env, swarm.env);
  const exported = await convert({ swarm: true }, stack, { DIR: 'shell', BARE: 'x' });
  assert.deepEqual(exported.env, { ...swarm.env, D: 'shell', BARE: 'x' });

  const compose = await convert({ swarm: false }, stack);
  assert.deepEqual(compose.env, { A: 'quoted', B: 'a', D: 'dev' });
  assert.deepEqual((await convert({}, { ...stack, job: compose.job })).env, compose.env);
  assert.deepEqual((await convert({}, { local: { hasSwarmVolumes: false } })).env, compose.env);
});
