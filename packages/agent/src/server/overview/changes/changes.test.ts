// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ACLTokenResponse, AuditEvent, Job_Scale, make, Resources } from '@serai/api';
import { aclCluster, mockJob, mockTask, mockTaskGroup, TestCluster } from '#testing';
import { changeTimeline } from './changes.ts';

test("the timeline shows each version's differences from the previous one, and who made each change", async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  const web = (image: string, MemoryMB: number) =>
    mockJob({
      ID: 'web',
      TaskGroups: [
        mockTaskGroup({
          Count: 1,
          Tasks: [
            mockTask({
              Config: { image },
              Env: { PASSWORD: image },
              Resources: make(Resources, { CPU: 100, MemoryMB }),
            }),
          ],
        }),
      ],
    });
  await cluster.run(web('web:1.4', 256));
  await cluster.advance(60_000);
  await cluster.run(web('web:1.5', 512));
  const at = new Date(cluster.job('web').SubmitTime / 1e6).toISOString();
  const call = (fields: Partial<AuditEvent>): AuditEvent =>
    make(AuditEvent, { Time: at, Namespace: 'default', TokenName: 'anna', AccessorID: 'a1', ...fields });
  const calls = [
    // Without ACLs, a version records no accessor ID.
    call({ Operation: 'job.register', Object: 'web', AccessorID: '' }),
    call({ Operation: 'policy.put', Object: 'reader', TokenName: 'root' }),
    call({ Operation: 'policy.put', Object: 'other', Error: 'permission denied' }),
    call({ Operation: 'token.one-time' }),
  ];
  const all = changeTimeline(cluster.state, { sinceMs: 0, jobId: '', namespace: '*', calls });
  const texts = all.map(({ Kind, Object: name, What, Who }) => `${Kind} ${name}: ${What} by ${Who}`);
  assert.ok(texts.includes('policy reader: saved by root'));
  assert.ok(texts.some((text) => text.startsWith('node ')));
  assert.ok(!texts.some((text) => /one.time/.test(text)), 'a link to sign in changes nothing');
  const [newest = '', first = ''] = texts.filter((text) => text.startsWith('job '));
  assert.match(newest, /^job web: version 1: .*image web:1\.4 → web:1\.5.* by anna$/);
  assert.match(newest, /MemoryMB 256 → 512/);
  assert.ok(!newest.includes('PASSWORD web'), 'values of variables are told to nobody');
  assert.equal(first, 'job web: version 0: new by ');
  const ofJob = changeTimeline(cluster.state, { sinceMs: 0, jobId: 'web', namespace: 'default', calls });
  assert.deepEqual(new Set(ofJob.map(({ Kind }) => Kind)), new Set(['job']));
});

test('starting a stopped job is listed as a start', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  await cluster.run(mockJob({ ID: 'web' }));
  await cluster.stopJob('web');
  await cluster.run(mockJob({ ID: 'web' }));
  const all = changeTimeline(cluster.state, { sinceMs: 0, jobId: 'web', namespace: '*', calls: [] });
  assert.match(all.map(({ What }) => What).join('\n'), /^version 2: started$/m);
});

test('a version or scaling is credited to the closest call', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  const calls: AuditEvent[] = [];
  const record = async (Operation: string, TokenName: string): Promise<void> => {
    const Time = new Date(cluster.clock.nowMs()).toISOString();
    calls.unshift(make(AuditEvent, { Time, Namespace: 'default', Object: 'web', Operation, TokenName }));
    await cluster.advance(2000);
  };
  await cluster.run(mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Name: 'g', Count: 1 })] }));
  await record('job.register', 'anna');
  await cluster.call(Job_Scale, { JobID: 'web', Target: { Group: 'g' }, Count: 2 });
  await record('scaling.scale-job', 'ben');
  await cluster.stopJob('web');
  await record('job.deregister', 'cleo');
  const all = changeTimeline(cluster.state, { sinceMs: 0, jobId: '', namespace: '*', calls });
  const texts = all.filter(({ Kind }) => Kind !== 'node').map(({ What, Who }) => `${What} by ${Who}`);
  assert.deepEqual(texts.sort(), [
    'group g: 1 → 2 by ben',
    'version 0: new by anna',
    'version 2: stopped by cleo',
  ]);
});

test('simultaneous changes are credited to the tokens that made them', async (t) => {
  const { cluster, root, value } = await aclCluster(t);
  const calls: AuditEvent[] = [];
  const send = async (TokenName: string, Operation: string, line: string, body?: object): Promise<void> => {
    const { SecretID, AccessorID } = await value<ACLTokenResponse>(root, 'PUT /v1/acl/token', {
      Type: 'management',
    });
    await value(SecretID, line, body);
    const Time = cluster.clock.nowIso();
    calls.unshift(
      make(AuditEvent, { Time, Namespace: 'default', Object: 'web', Operation, TokenName, AccessorID }),
    );
  };
  const Tasks = [{ Name: 't', Driver: 'exec', Config: { command: '/bin/true' } }];
  const Job = { ID: 'web', Type: 'batch', NomadTokenID: 'forged', TaskGroups: [{ Name: 'g', Tasks }] };
  const Target = { Group: 'g' };
  await send('anna', 'job.register', 'PUT /v1/jobs', { Job });
  await send('ben', 'scaling.scale-job', 'PUT /v1/job/web/scale', { Target, Count: 2 });
  await send('cleo', 'scaling.scale-job', 'PUT /v1/job/web/scale', { Target, Message: 'no count' });
  await send('dan', 'job.revert', 'PUT /v1/job/web/revert', { JobID: 'web', JobVersion: 0 });
  await send('eve', 'job.deregister', 'DELETE /v1/job/web');
  const all = changeTimeline(cluster.state, { sinceMs: 0, jobId: 'web', namespace: '*', calls });
  assert.deepEqual(all.map(({ What, Who }) => `${What} by ${Who || 'unknown'}`).sort(), [
    'group g by unknown',
    'group g: 1 → 2 by ben',
    'version 0: new by anna',
    'version 2: Count 2 → 1 by dan',
    'version 3: stopped by eve',
  ]);
});

test("a version that no token created is not credited to a nearby token's call", async (t) => {
  const cluster = await TestCluster.start(t);
  const call = { Namespace: 'default', Object: 'web', Operation: 'job.register', AccessorID: 'a1' };
  const calls = [make(AuditEvent, { ...call, Time: cluster.clock.nowIso() })];
  await cluster.run(mockJob({ ID: 'web' }));
  const [version] = changeTimeline(cluster.state, { sinceMs: 0, jobId: 'web', namespace: '*', calls });
  assert.deepEqual([version?.What, version?.Who], ['version 0: new', '']);
});

test('a purge is listed as one, without the versions of the purged job', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  await cluster.run(mockJob({ ID: 'web' }));
  await cluster.stopJob('web', { purge: true });
  const call = { Namespace: 'default', Object: 'web', Operation: 'job.deregister', Purge: true };
  const calls = [make(AuditEvent, { ...call, Time: cluster.clock.nowIso() })];
  await cluster.run(mockJob({ ID: 'web' }));
  const all = changeTimeline(cluster.state, { sinceMs: 0, jobId: 'web', namespace: '*', calls });
  assert.deepEqual(all.map(({ What }) => What).sort(), ['purged', 'version 0: new']);
});
