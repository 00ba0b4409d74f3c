// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { taskConfigProblems } from './task-config-problems.ts';

const problemsOf = (config: object) =>
  taskConfigProblems({ Driver: 'docker', Config: { image: 'app:1', ...config } }, {});

test('mounts and limits that Docker would reject are reported with their position', () => {
  for (const [config, path, message] of [
    [{ volumes: ['local/a:/a', 'local/b:/a/'] }, 'volumes.1', /more than one mount has the target "\/a"/],
    [
      { volumes: ['local/a:/a'], mount: [{ type: 'tmpfs', target: '/a' }] },
      'mount.0.target',
      /more than one/,
    ],
    [{ volumes: ['local/a:/local'] }, 'volumes.0', /is already mounted at "\/local"/],
    [{ volumes: ['local/a:/'] }, 'volumes.0', /must not be "\/"/],
    [{ mounts: [{ source: '/srv/a', target: '/a' }] }, 'mounts.0.source', /set type = "bind"/],
    [{ ulimit: { nofile: '4096:1024' } }, 'ulimit.0.nofile', /soft limit/],
    [{ ulimit: { nofile: '-1:1024' } }, 'ulimit.0.nofile', /soft limit/],
  ] as const) {
    const [problem, ...others] = problemsOf(config);
    assert.match(problem?.message ?? '', message);
    assert.deepEqual([problem?.path.join('.'), others], [path, []]);
  }
});

test('nested targets, variables and an unlimited hard limit are accepted', () => {
  const variable = '$' + '{meta.dir}';
  for (const config of [
    { volumes: ['local/a:/a', 'local/b:/a/b', 'local/c:/local/c'] },
    {
      mount: [
        { source: 'data', target: '/a' },
        { source: `${variable}/x`, target: `/${variable}/..` },
      ],
    },
    { ulimit: { nofile: '1024:-1', core: '-1' } },
  ])
    assert.deepEqual(problemsOf(config), []);
});
