// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  AuditEvent,
  Job_Deregister,
  Job_Scale,
  make,
  Project_Control,
  Project_Down,
  Project_Scale,
} from '@serai/api';
import { must } from '#base';
import { mockJob, mockProjectJob, mockTaskGroup, TestCluster, TestProject } from '#testing';
import { changeTimeline } from './changes.ts';

/** Returns the entries about jobs, the oldest first. */
const history = ({ state }: TestCluster, calls: readonly AuditEvent[] = []): string[] =>
  changeTimeline(state, { sinceMs: 0, jobId: '', namespace: '*', calls })
    .filter(({ Kind }) => Kind !== 'node')
    .map(({ Kind, What }) => `${Kind} ${What}`)
    .reverse();

test("each action on a project is one entry in the project's terms, and a refused one is none", async (t) => {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  const calls: AuditEvent[] = [];
  const record = (Operation: string, name = 'shop', fields = {}): void => {
    calls.push(
      make(AuditEvent, {
        Time: cluster.clock.nowIso(),
        Namespace: 'default',
        Object: name,
        Operation,
        Address: '10.0.0.1',
        ...fields,
      }),
    );
  };
  const scale = (Counts: Record<string, number>, status?: string): Promise<string> => {
    record('project.scale');
    return project.ends(cluster.call(Project_Scale, { JobID: 'shop', Counts }), status);
  };

  record('image.upload', 'sha256:1');
  record('project.release');
  await project.release('one');
  await scale({ web: 2 });
  await scale({ side: 2 }, 'failed');
  await project.release('bad');
  await project.idle();
  record('variable.put', 'nomad/jobs/shop');
  await project.patch({ web__KEY: 'b' });
  await project.idle();
  await project.ends(cluster.call(Project_Control, { JobID: 'shop', Action: 'stop', Services: ['web'] }));
  await project.idle();
  const down = cluster.call(Project_Down, { JobID: 'shop' });
  record('host-volume.delete', '', { Address: '', TokenName: (await down).Operation.StartedBy });
  await project.ends(down);

  assert.deepEqual(history(cluster, calls), [
    'app release 1: web: added; side: added',
    'app scaling: web to 2',
    'app release 2 failed: web: CODE changed; side: CODE changed',
    'app environment change (release 3): web: KEY changed',
    'app stop: web',
    'app shutdown',
  ]);
});

test("a project's job that is changed directly is listed in the same terms", async (t) => {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  await cluster.run(mockProjectJob('one'));
  await project.idle();
  await cluster.call(Job_Scale, { JobID: 'shop', Target: { Group: 'web' }, Count: 2 });
  await cluster.advance(2_000);
  await cluster.call(Job_Scale, { JobID: 'shop', Target: { Group: 'web' }, Error: true, Message: 'no data' });
  assert.deepEqual(history(cluster).toSorted(), [
    'app release 1: web: added; side: added',
    'scaling service web: 1 → 2',
    'scaling service web: failed',
  ]);
});

test('a stop during a release, and a value that nothing rolls out, have entries of their own', async (t) => {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  const call = (Operation: string): AuditEvent =>
    make(AuditEvent, {
      Time: cluster.clock.nowIso(),
      Namespace: 'default',
      Object: 'shop',
      Operation,
      Address: '10.0.0.1',
    });
  await project.release('one');
  cluster.nodeOf(must(cluster.live('shop')[0], 'allocation')).outcome = () => ({ status: 'running' });
  await project.submit(mockProjectJob('two'));
  await cluster.advance(3_000);
  const calls = [call('job.deregister')];
  await cluster.call(Job_Deregister, { JobID: 'shop' });
  await project.idle();
  calls.push(call('project.env'));

  assert.deepEqual(
    history(cluster, calls).map((entry) => entry.split(':')[0]),
    ['app release 1', 'app release 2 failed', 'app shutdown', 'project env'],
  );
});

test('scaling a job is one entry', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  await cluster.run(mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Name: 'g', Count: 1 })] }));
  await cluster.advance(2_000);
  await cluster.call(Job_Scale, { JobID: 'web', Target: { Group: 'g' }, Count: 2 });
  assert.deepEqual(history(cluster), ['job version 0: new', 'scaling group g: 1 → 2']);
});
