// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, type Task, TaskArtifact, TaskGroup, Template } from '@serai/api';
import { userAttributes } from '#model';
import { mockTask } from '#testing';
import { restartProblems, secretProblems } from './restart-problems.ts';

const problems = (task: Partial<Task>, attributes: Record<string, string> = {}): string =>
  restartProblems(
    mockTask({ Driver: 'exec', Config: { command: 'a' }, ...task }),
    make(TaskGroup, { Name: 'g' }),
    attributes,
  ).join('\n');

test('a setting that the client denies is reported with the configuration that allows it', () => {
  const users = (allowed: string[]) => userAttributes('exec', { allowed, denied: ['root'] });
  assert.match(problems({ User: 'daemon' }, users([])), /"user\.allowlist" = "daemon"/);
  assert.equal(problems({ User: 'daemon' }, users(['daemon'])), '');
  const onHost = { Driver: 'docker', Config: { image: 'a:1', network_mode: 'host' } };
  assert.equal(
    problems(onHost, { 'driver.docker.caps': '' }),
    'network_mode = "host": allow it with plugin "docker" { config { allow_host_network = true } }',
  );
});

test('what no Serai client can start is reported', () => {
  assert.match(
    problems({ Driver: 'raw_exec', Config: { command: 'a', cgroup_v2_override: 'a' } }),
    /cgroup_v2_override/,
  );
  const Templates = [make(Template, { EmbeddedTmpl: '{{ sprig_env "A" }}' })];
  assert.match(problems({ Templates }), /function sprig_env is not supported/);
  assert.match(problems({ Artifacts: [make(TaskArtifact, { GetterSource: 'hg::https://a' })] }), /hg::/);
});

test('a mount of a directory that other tasks can replace needs volumes', () => {
  const needs = (source: string, count: number): string => {
    const task = mockTask({ Driver: 'docker', Config: { image: 'a:1', volumes: [`${source}:/data`] } });
    const group = make(TaskGroup, { Tasks: Array.from({ length: count }, () => task) });
    return restartProblems(task, group, { 'driver.docker.allow_memory_hard_limit': 'false' }).join();
  };
  assert.match(needs('../alloc/data', 2), /volumes \{ enabled = true \}/);
  assert.equal(needs('../alloc/data', 1) + needs('../alloc/', 2) + needs('local/data', 2), '');
});

test('a secret plugin that the client does not allow in the namespace is reported', () => {
  const Secrets = ['aws', 'nomad'].map((Provider) => ({
    Name: 's',
    Provider,
    Path: 'a',
    Config: null,
    Env: null,
  }));
  const task = mockTask({ Secrets });
  const [problem, ...others] = secretProblems(task, 'shop', new Map());
  assert.match(problem ?? '', /allowed_namespaces in client \{ secret_plugin "aws"/);
  assert.deepEqual(others, []);
  const policies = new Map([['aws', { allowedNamespaces: ['shop'], allowedEnv: [] }]]);
  assert.deepEqual(secretProblems(task, 'shop', policies), []);
});
