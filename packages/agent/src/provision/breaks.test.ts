// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GitSource, type Job, make } from '@serai/api';
import { seededRandom } from '#base';
import { parseJob } from '#jobspec';
import { canonicalizeJob } from '#model';
import { describeBreaks } from './breaks.ts';

function jobOf(id: string, { job = '', group = '', task = '', driver = 'docker' } = {}): Job {
  const source = `job "${id}" {\n${job}\ngroup "g" {\n${group}\ntask "t" {\ndriver = "${driver}"\n${task}\n}\n}\n}`;
  return canonicalizeJob(parseJob({ source, filename: 'a.nomad.hcl' }, { random: seededRandom(1) }).job);
}

const volume = (mode = ''): string =>
  `volume "v" {\ntype = "host"\nsource = "v"\naccess_mode = "${mode}"\n}\n`;
const canary = 'update { canary = 1 }';
const project = 'meta { compose_project = "shop" }';
const source = (Name: string, URL: string): GitSource => make(GitSource, { Name, URL });

test('an upgrade names the jobs and Git sources that each breaking change affects', () => {
  const jobs = [
    jobOf('canary', { group: volume() + canary }),
    jobOf('writer', { group: volume() }),
    jobOf('sticky', { group: 'ephemeral_disk { sticky = true }' }),
    jobOf('pinned', { group: 'disconnect { replace = false }' }),
    { ...jobOf('tenant', { driver: 'raw_exec' }), Namespace: 'team', ConfinedAs: 70_000 },
    jobOf('shop', { job: project, task: 'env { A = "b" }' }),
  ];
  assert.deepEqual(
    describeBreaks(jobs, [source('plain', 'http://git.example.com/a')]).map((line) => line.split(': ')[0]),
    [
      'default/canary',
      'default/canary, default/writer',
      'default/sticky',
      'default/pinned',
      'team/tenant',
      'team/tenant',
      'default/shop',
      'plain',
    ],
  );
});

test('an upgrade names nothing that keeps its behavior', () => {
  const jobs = [
    jobOf('shared', { group: volume('single-node-multi-writer') + canary }),
    jobOf('migrating', { group: 'ephemeral_disk {\nsticky = true\nmigrate = true\n}' }),
    jobOf('limited', { group: 'disconnect {\nreplace = false\nlost_after = "1h"\n}' }),
    jobOf('operator', { driver: 'raw_exec', task: 'env { A = "b" }' }),
    jobOf('shop', { job: project }),
  ];
  const sources = [source('a', 'https://git.example.com/a'), source('b', 'http://127.0.0.1:3000/a')];
  assert.deepEqual(describeBreaks(jobs, sources), []);
});
