// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allGauges } from '#base';
import { mockJob, mockTaskGroup, TestCluster } from '#testing';

test('the leader reports gauges for jobs, queues and blocked evaluations, and drops those of a purged job', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  const group = mockTaskGroup({ Count: 2 });
  const task = group.Tasks?.[0];
  assert.ok(task?.Resources);
  await cluster.run(mockJob({ ID: 'web', TaskGroups: [group] }));
  const Resources = { ...task.Resources, CPU: 1_000_000 };
  const large = { ...group, Count: 1, Tasks: [{ ...task, Resources }] };
  await cluster.run(mockJob({ ID: 'etl/dispatch-1700000000-ab', TaskGroups: [large] }));

  const value = (name: string, labels: object = {}, children = true): number | undefined =>
    allGauges(cluster.server.gauges({ children })).find(
      (gauge) =>
        gauge.name === `nomad.${name}` &&
        Object.entries(labels).every(([key, text]) => gauge.labels[key] === text),
    )?.value;
  assert.equal(
    value('nomad.job_summary.running', { job: 'web', namespace: 'default', task_group: group.Name }),
    2,
  );
  const child = { parent_id: 'etl', dispatch_id: '1700000000-ab' };
  assert.equal(value('nomad.job_summary.queued', child), 1);
  assert.equal(value('nomad.job_summary.queued', child, false), undefined);
  assert.deepEqual(
    ['running', 'pending', 'dead'].map((status) => value(`nomad.job_status.${status}`)),
    [1, 1, 0],
  );
  assert.equal(value('nomad.blocked_evals.job.cpu', { job: 'etl/dispatch-1700000000-ab' }), 1_000_000);
  assert.equal(value('nomad.broker.service.ready'), 0);
  assert.equal(value('raft.appliedIndex'), cluster.state.index);

  await cluster.stopJob('web', { purge: true });
  assert.equal(value('nomad.job_summary.running', { job: 'web' }), undefined);
});
