// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { isOperationOpen, type Job, Project_Control, Project_Down } from '@serai/api';
import { must } from '#base';
import { mockProjectJob, TestCluster, TestProject } from '#testing';

const JobID = 'shop';

/** `front` needs `db` only through a migration, which has exited. Only `front` runs on a node of the class `slow`. */
function jobOf(): Job {
  const base = must(mockProjectJob('one').TaskGroups?.[0], 'group');
  const [first, side] = base.Tasks ?? [];
  const group = (Name: string, on?: string) => ({
    ...base,
    Name,
    // Fake nodes report on the task `web`, and a service is found by the name of its task.
    Tasks: [
      { ...must(first, 'task'), Leader: true },
      { ...must(side, 'task'), Name },
    ],
    Constraints: [
      { LTarget: '${attr.slow}', Operand: Name === 'front' ? 'is_set' : 'is_not_set', RTarget: '' },
    ],
    ...(on && { DependsOn: [{ Name: on, Condition: 'started' }] }),
  });
  const TaskGroups = [group('db'), group('migrate', 'db'), group('front', 'migrate'), group('other')];
  return { ...mockProjectJob('one'), TaskGroups };
}

async function start(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  await project.addNode({ slow: 'true' });
  await project.ends(project.submit(jobOf()));
  const front = cluster.live(JobID).find(({ TaskGroup }) => TaskGroup === 'front');
  const slow = cluster.nodeOf(must(front, 'allocation'));
  slow.ignoresStops = true;
  const wanted = (): string[] => cluster.live(JobID).map(({ TaskGroup }) => TaskGroup);
  return { cluster, project, slow, wanted };
}

for (const command of ['stop', 'down'])
  for (const end of ['has exited', 'is lost with its node'])
    test(`${command} stops a service only once its dependent ${end}`, async (t) => {
      const { cluster, project, slow, wanted } = await start(t);
      const started =
        command === 'stop'
          ? cluster.call(Project_Control, { JobID, Action: 'stop' })
          : cluster.call(Project_Down, { JobID });
      const { ID } = (await started).Operation;
      await cluster.advance(10_000, 500);
      assert.deepEqual(wanted(), ['db']);
      assert.ok(isOperationOpen(must(cluster.state.get('operations', ID), 'operation')));

      if (end === 'has exited') slow.ignoresStops = false;
      else slow.goSilent();
      await project.ends(started);
      const active = cluster.state
        .allocsByJob('default', JobID)
        .filter((each) => each.ClientStatus === 'running');
      assert.deepEqual(active, []);
    });

test('a dependent that keeps running does not delay a stop', async (t) => {
  const { cluster, project, wanted } = await start(t);
  await project.ends(cluster.call(Project_Control, { JobID, Action: 'stop', Services: ['db'] }));
  assert.deepEqual(wanted().sort(), ['front', 'other']);
});
