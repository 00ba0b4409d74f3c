// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commandTable } from '../command-table.ts';
import { typedLine } from './line.ts';
import { type CompletionPlan, planCompletion } from './plan.ts';

const at = (line: string): Promise<CompletionPlan> => planCompletion(typedLine(line));

test('a line is split into words as a shell would split it', () => {
  assert.deepEqual(typedLine('serai job  run "a b" c\\ d \'e'), {
    before: ['job', 'run', 'a b', 'c d'],
    current: 'e',
  });
  assert.deepEqual(typedLine('serai job '), { before: ['job'], current: '' });
  assert.deepEqual(typedLine('serai job run x', 9), { before: [], current: 'job' });
  assert.deepEqual(typedLine('serai'), { before: [], current: '' });
  assert.deepEqual(typedLine(''), { before: [], current: '' });
  assert.deepEqual(typedLine('serai a ""'), { before: ['a'], current: '' });
});

test('command names are completed, except hidden ones', async () => {
  const { words } = await at('serai ');
  assert.ok(words.includes('job') && words.includes('run') && words.includes('agent-info'));
  assert.ok(!words.includes('node-status') && !words.includes('client-config'));
  assert.deepEqual((await at('serai operator sn')).words, ['snapshot']);
  assert.deepEqual((await at('serai operator snapshot s')).words.slice(0, 1), ['save']);
  assert.deepEqual((await at('serai frobnicate x')).words, []);
  assert.deepEqual((await at('serai -auto')).words, ['-autocomplete-install', '-autocomplete-uninstall']);
});

test("a command's flags are completed, including the general ones", async () => {
  const { words } = await at('serai job stop -n');
  assert.deepEqual(words, ['-namespace', '-no-color', '-no-shutdown-delay']);
  assert.ok(!(await at('serai job run -')).words.includes('-consul-token'), 'hidden');
  assert.ok(!(await at('serai fmt -')).words.includes('-address'), 'asks no agent');
});

test('arguments are completed based on their names in the usage line', async () => {
  for (const [line, kind, prefix] of [
    ['serai job status we', 'jobs', 'we'],
    ['serai stop a b', 'jobs', 'b'],
    ['serai job restart -batch-size 2 w', 'jobs', 'w'],
    ['serai node status -verbose ', 'nodes', ''],
    ['serai alloc logs -f -task x 12', 'allocs', '12'],
    ['serai eval status 1', 'evals', '1'],
    ['serai deployment promote ', 'deployment', ''],
    ['serai namespace inspect d', 'namespaces', 'd'],
    ['serai node pool info ', 'node_pools', ''],
    ['serai scaling policy info ', 'scaling_policy', ''],
    ['serai status a', 'all', 'a'],
  ] as const) {
    assert.deepEqual((await at(line)).objects, { kind, prefix }, line);
  }
});

test('files and unknown arguments are left to the shell', async () => {
  for (const line of [
    'serai job run ',
    'serai fmt ',
    'serai job revert web ',
    'serai job status a b',
    'serai version ',
  ])
    assert.deepEqual(await at(line), { words: [], lead: '', settings: [] }, line);
});

test('flag values are completed after a space or an equals sign', async () => {
  assert.deepEqual((await at('serai job status -namespace d')).objects, { kind: 'namespaces', prefix: 'd' });
  const glued = await at('serai eval list -job=we');
  assert.deepEqual([glued.objects, glued.lead], [{ kind: 'jobs', prefix: 'we' }, '-job=']);
  assert.deepEqual((await at('serai monitor -log-level D')).words, ['DEBUG']);
  assert.deepEqual((await at('serai monitor -json=t')).words, ['-json=true']);
  assert.deepEqual((await at('serai job restart -on-error ')).words, ['ask', 'fail']);
});

test('general flags on the line are passed to the completion query', async () => {
  const { settings } = await at('serai job status -address http://a:1 -namespace=b -verbose w');
  assert.deepEqual(settings, ['-address=http://a:1', '-namespace=b']);
});

test('completion does not fail for any command', async () => {
  for (const { name } of commandTable)
    for (const rest of ['', ' ', ' -', ' x ', ' -t=', ' -unknown ', ' -- '])
      await assert.doesNotReject(at(`serai ${name}${rest}`), name + rest);
});
