// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Project_Env, Project_Rollback } from '@serai/api';
import { must } from '#base';
import { mockProjectJob, TestCluster, TestProject } from '#testing';

const JobID = 'shop';

async function start(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  const edit = (Items: Record<string, string>, Unset: string[] = []) =>
    cluster.call(Project_Env, { JobID, Items, Unset });
  const ends = async (reply: ReturnType<typeof edit>, status?: string) =>
    await project.ends(Promise.resolve({ Operation: must((await reply).Operation, 'operation') }), status);

  /** Releases the value `${PW}@host`. */
  const up = (code: string, value: string): Promise<string> =>
    project.release(code, value, {
      Spans: {
        web__KEY: [{ Name: 'PW', Start: 0, End: value.indexOf('@') }],
        unreleased__KEY: [{ Name: 'PW', Start: 0, End: 1 }],
      },
      FixedVariables: ['TAG'],
    });
  return { cluster, project, edit, ends, up };
}

test('a part of a value outlasts an old .env, a rollback and a change around it, until it is unset', async (t) => {
  const { cluster, project, edit, ends, up } = await start(t);
  await up('one', 'old@db');
  await ends(edit({ PW: 'rotated' }));
  assert.equal(await project.running(), 'one:rotated@db');

  assert.match(await up('two', 'old@db'), /PW keeps the value .* env unset/);
  await project.ends(cluster.call(Project_Rollback, { JobID }));
  assert.equal(await project.running(), 'one:rotated@db');

  await up('bad', 'old@typo');
  assert.equal(await project.running(), 'one:rotated@db');
  for (const code of ['three', 'four']) {
    await up(code, 'old@other');
    assert.equal(await project.running(), `${code}:rotated@other`);
  }

  await ends(edit({}, ['PW']));
  assert.equal(await project.running(), 'four:old@other');
  await ends(edit({ PW: 'again' }));
  await up('four', 'old@other');
  assert.equal(await project.running(), 'four:again@other');
});

test('a failed rollout is undone, and fails a repeated command too', async (t) => {
  const { cluster, project, edit, ends, up } = await start(t);
  await up('one', 'old@db');
  const node = must(cluster.nodes[0], 'node');
  const { outcome } = node;
  node.outcome = (alloc) =>
    alloc.Job?.Version === 1 ? { status: 'running', healthy: false } : outcome(alloc);

  await edit({ PW: 'wrong' });
  await ends(edit({ PW: 'wrong' }), 'failed');
  assert.equal(await project.running(), 'one:old@db');
  assert.equal((await project.get()).EnvNames?.[0]?.IsEdited, false);
});

test('an invalid name changes nothing', async (t) => {
  const { project, edit, up } = await start(t);
  await up('one', 'old@db');
  for (const name of ['a b', 'web__KEY', 'file:web.env'])
    await assert.rejects(edit({ PW: 'x', [name]: 'x' }), /no value has the name/);
  await assert.rejects(edit({}, ['TYPO']), /no value has the name TYPO/);
  await assert.rejects(edit({}, ['PW']), /overrides no value/);
  await up('two', 'old@db');
  assert.equal(await project.running(), 'two:old@db');
});

test('without recorded names, a variable has its own', async (t) => {
  const { project, edit, ends } = await start(t);
  await project.release('one', 'first');
  await project.patch({ url: 'u:first@db' });

  await ends(edit({ KEY: 'second' }));
  assert.equal(await project.running(), 'one:second');

  await ends(edit({}, ['KEY', 'url']));
  assert.deepEqual(await project.items(), { web__KEY: 'first' });
});

test('a release advises to unset a secret file that was set, and that works', async (t) => {
  const { project, edit, ends } = await start(t);
  const up = (code: string): Promise<string> => {
    const job = JSON.stringify(mockProjectJob(code)).replace('"Envvars":true', '"Envvars":false');
    return project.ends(project.submit(JSON.parse(job), 'first'));
  };
  await up('one');
  await ends(edit({ web__KEY: 'second' }));
  assert.match(await up('two'), /-namespace=default -p shop env unset web__KEY"/);

  await ends(edit({}, ['web__KEY']));
  assert.equal(await project.running(), 'two:first');
  assert.doesNotMatch(await up('three'), /keeps the value/);
});
