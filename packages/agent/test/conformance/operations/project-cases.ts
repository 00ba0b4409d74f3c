// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { Project_Control, Project_Down, Project_Rollback, Project_Scale } from '@serai/api';
import { openOperations } from '#state';
import { mockProjectJob, TestCluster, TestProject } from '#testing';
import type { OperationCase } from './case.ts';

const JobID = 'shop';

/** The project runs `two:b` before the operation, and `after` if that succeeds. */
function projectCase(
  kind: string,
  after: string,
  start: (project: TestProject) => Promise<unknown>,
  { isOldLayout = false } = {},
): OperationCase {
  return {
    name: isOldLayout ? `${kind} that stops the project first` : kind,
    kind,
    prepare: async (t, dependencies) => {
      const cluster = await TestCluster.start(t, { dependencies });
      const project = await new TestProject(cluster).addNode();
      await project.ends(project.submit(mockProjectJob('one', { isOldLayout }), 'a'));
      await project.ends(project.submit(mockProjectJob('two', { isOldLayout }), 'b'));
      return {
        cluster,
        start: () => start(project).then(() => openOperations(cluster.state)[0]?.ID ?? ''),
        check: async (expected) => {
          const running = expected === 'after' ? after : 'two:b';
          assert.equal(await project.running(), running);
          assert.deepEqual(await project.items(), running ? { web__KEY: running.at(-1) } : {});
          assert.deepEqual(
            [cluster.state.count('releaseDrafts'), cluster.state.count('projects')],
            [0, running ? 1 : 0],
          );
          if (!running) return;
          const { Release, Releases } = await project.get();
          assert.equal(Releases?.find(({ Status }) => Status === 'successful')?.Number, Release);
          assert.equal(Release, running.startsWith('two:b') ? 2 : 3);
        },
      };
    },
  };
}

const release = (project: TestProject): Promise<unknown> => project.submit(mockProjectJob('three'), 'c');

export const projectCases: readonly OperationCase[] = [
  projectCase('project-release', 'three:c', release),
  projectCase('project-release', 'three:c', release, { isOldLayout: true }),
  projectCase('project-rollback', 'one:a', ({ cluster }) => cluster.call(Project_Rollback, { JobID })),
  projectCase('project-scale', 'two:b,two:b', ({ cluster }) =>
    cluster.call(Project_Scale, { JobID, Counts: { web: 2 } }),
  ),
  projectCase('project-control', 'two:b', ({ cluster }) =>
    cluster.call(Project_Control, { JobID, Action: 'restart' }),
  ),
  projectCase('project-environment', 'two:c', (project) => project.patch({ web__KEY: 'c' })),
  projectCase('project-down', '', ({ cluster }) => cluster.call(Project_Down, { JobID, Purge: true })),
];
