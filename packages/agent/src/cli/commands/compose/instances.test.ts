// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { must } from '#base';
import { FakeTerminal, mockProjectJob, TestCluster, TestProject, testHttp } from '#testing';
import { apiFlags } from '../../api-flags.ts';
import type { CommandContext } from '../../command.ts';
import { connect } from '../../connection/api.ts';
import { parseFlags } from '../../flags.ts';
import { runningReplicas } from './instances.ts';

test('a command enters its own detached release or fails with it, and otherwise the serving instance', async (t) => {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  const { port } = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  const clock = { monotonicMs: () => 0, sleep: (ms: number) => cluster.advance(ms) };
  const context = {
    ui: new FakeTerminal(),
    cwd: '/',
    clock: cluster.clock,
    signal: t.signal,
    env: { NOMAD_ADDR: `http://127.0.0.1:${port}` },
  } as unknown as CommandContext;
  const api = connect(context, parseFlags(apiFlags, []).flags);
  const entered = async (): Promise<string | undefined> => {
    const [{ ID }] = await runningReplicas({ ...context, clock: clock as never }, api, {
      job: cluster.job('shop'),
      service: 'web',
      index: 1,
    });
    return cluster.state.alloc(ID)?.Job?.TaskGroups?.[0]?.Tasks?.[0]?.Env?.['CODE'];
  };
  await project.release('one');
  await project.submit(mockProjectJob('two'));
  await project.submit(mockProjectJob('three'), 'a', { IsDetached: true });
  assert.equal(await entered(), 'three');
  await project.submit(mockProjectJob('bad'), 'a', { IsDetached: true });
  await assert.rejects(entered(), /did not succeed/);
  await project.idle();
  cluster.nodeOf(must(cluster.live('shop')[0], 'allocation')).outcome = () => ({ status: 'running' });
  await project.submit(mockProjectJob('four', { web: { Update: { Surge: 1 } } }));
  await cluster.until(() => cluster.live('shop').length === 2, 10_000);
  assert.equal(await entered(), 'three');
});
