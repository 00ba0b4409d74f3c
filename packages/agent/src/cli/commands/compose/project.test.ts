// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { checkComposeOwner, composeNames, convertCompose } from '#compose';
import { parseFlags } from '../../flags.ts';
import { readComposeProject } from './project.ts';

test('a project does not take over the job of another project with the same job name', () => {
  const dotted = composeNames({ text: 'services: {}', directoryName: 'example.com' });
  const dashed = composeNames({ text: 'services: {}', directoryName: 'example-com' });
  assert.equal(dotted.job, dashed.job);
  const job = { ID: dotted.job, Meta: { compose_project: dotted.project } };
  checkComposeOwner(job, dotted.project);
  checkComposeOwner(undefined, dashed.project);
  assert.throws(() => checkComposeOwner(job, dashed.project), /belongs to the Compose project "examplecom"/);
});

function directoryWithRelease(t: TestContext): string {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'serai-project-')));
  t.after(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'releases/r1'), { recursive: true });
  writeFileSync(join(root, 'releases/r1/compose.yaml'), 'services: {}');
  return root;
}

function read(cwd: string, env: Record<string, string>, paths: readonly string[] = []) {
  const { flags } = parseFlags({ 'env-file': { kind: 'list', help: '' } }, []);
  return readComposeProject({ cwd, env, readInput: async () => 'services: {}' }, flags, paths);
}

// The expected values of these tests are those of `docker compose config`.
test('a working directory behind a symbolic link keeps the name and paths of the link', async (t) => {
  const root = directoryWithRelease(t);
  const cwd = join(root, 'releases/r1');
  symlinkSync(cwd, join(root, 'current'));
  const linked = await read(cwd, { PWD: join(root, 'current') });
  assert.equal(composeNames(linked).project, 'current');
  assert.equal(linked.files?.absolute('../shared'), join(root, 'shared'));
  for (const env of [{}, { PWD: root }, { PWD: join(root, 'missing') }])
    assert.equal(composeNames(await read(cwd, env)).project, 'r1');
});

test("without -f, the working directory's .env overrides the project's", async (t) => {
  const root = directoryWithRelease(t);
  writeFileSync(join(root, '.env'), 'COMPOSE_FILE=releases/r1/compose.yaml\nCOMPOSE_PROJECT_NAME=top\nA=top');
  writeFileSync(join(root, 'releases/r1/.env'), 'COMPOSE_PROJECT_NAME=inner\nA=inner\nB=inner-$A');
  const values = async (paths: readonly string[]) => {
    const project = await read(root, {}, paths);
    return [composeNames(project).project, project.variables?.['A'], project.variables?.['B']];
  };
  assert.deepEqual(await values([]), ['top', 'top', 'inner-top']);
  assert.deepEqual(await values(['releases/r1/compose.yaml']), ['inner', 'inner', 'inner-inner']);
});

test('the error for a required variable names the .env that was looked for', async (t) => {
  const cwd = join(directoryWithRelease(t), 'releases/r1');
  const project = { ...(await read(cwd, {})), text: 'services: { a: { image: "${TAG:?}" } }' };
  assert.throws(
    () => convertCompose(project),
    ({ message }: Error) => message.includes(`(set it in ${join(cwd, '.env')} or in the environment)`),
  );
});
