// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, Project_Control, Project_Scale, SentinelPolicy } from '@serai/api';
import { matcher, type SearchCriteria } from '#audit';
import { RecordedEvidence, TestCluster, TestProject, VirtualClock } from '#testing';

test('a release that fails after it was accepted is audited as failed, under both of its names', async (t) => {
  const clock = new VirtualClock();
  const serverEvidence = new RecordedEvidence(clock);
  const cluster = await TestCluster.start(t, { clock, dependencies: { serverEvidence } });
  const project = await new TestProject(cluster).addNode();
  const search = (criteria: SearchCriteria): string[] =>
    serverEvidence.events
      .filter(matcher(criteria))
      .map(({ Operation, Object: object, Error: error }) => `${Operation} ${object}: ${error}`);

  await project.release('one');
  await project.release('bad');
  await project.idle();

  for (const operation of ['job.*', 'job.register', 'project.release'])
    assert.deepEqual(search({ operation, outcome: 'failed' }), ['project.release shop: operation failed']);
  assert.deepEqual(
    search({ operation: 'project.*', outcome: 'ok' }),
    Array(2).fill('project.release shop: '),
  );

  // A changed variable gives the job a new version without a request for it.
  await project.patch({ web__KEY: 'b' });
  await project.idle();
  assert.deepEqual(search({ operation: 'job.register', outcome: 'ok' }).slice(2), [
    'project.environment shop: ',
  ]);
  assert.equal(serverEvidence.events.at(-1)?.AccessorID, 'server');
});

test('a stop says that it is one, and of which services', async (t) => {
  const clock = new VirtualClock();
  const serverEvidence = new RecordedEvidence(clock);
  const cluster = await TestCluster.start(t, { clock, dependencies: { serverEvidence } });
  await (await new TestProject(cluster).addNode()).release('one');
  await cluster.call(Project_Control, { JobID: 'shop', Action: 'stop', Services: ['web'] });
  const events = serverEvidence.events.filter(matcher({ operation: 'project.control' }));
  assert.deepEqual(
    events.map(({ Detail }) => Detail),
    ['stop; services web'],
  );
});

test('a change that a policy refuses after it was accepted is a denial that names the policy', async (t) => {
  const clock = new VirtualClock();
  const serverEvidence = new RecordedEvidence(clock);
  const cluster = await TestCluster.start(t, { clock, dependencies: { serverEvidence } });
  const project = await new TestProject(cluster).addNode();
  await project.release('one');
  const policy = make(SentinelPolicy, {
    Name: 'small',
    Scope: 'submit-job',
    EnforcementLevel: 'hard-mandatory',
    Policy: 'main = rule { all job.task_groups as group { group.count < 3 } }',
  });
  await cluster.server.context.writes.write('test', (tx) => tx.put('sentinelPolicies', policy));
  await project.ends(cluster.call(Project_Scale, { JobID: 'shop', Counts: { web: 3 } }), 'failed');

  const refused = matcher({ kinds: ['change'], operation: 'job.*', outcome: 'denied' });
  assert.deepEqual(
    serverEvidence.events.filter(refused).map((each) => `${each.Operation} ${each.Object}: ${each.DeniedBy}`),
    ['project.scale shop: Sentinel policy small (hard-mandatory)'],
  );
});
