// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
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
