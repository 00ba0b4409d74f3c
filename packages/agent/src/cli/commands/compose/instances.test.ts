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

test('a command enters the serving instance during a release', async (t) => {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  const { port } = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  const context = {
    ui: new FakeTerminal(),
    cwd: '/',
    clock: cluster.clock,
    signal: t.signal,
    env: { NOMAD_ADDR: `http://127.0.0.1:${port}` },
  } as unknown as CommandContext;
  const api = connect(context, parseFlags(apiFlags, []).flags);
  const entered = async (): Promise<string | undefined> => {
    const [{ ID }] = await runningReplicas(api, {
      job: cluster.job('shop'),
      service: 'web',
      index: 1,
    });
    return cluster.state.alloc(ID)?.Job?.TaskGroups?.[0]?.Tasks?.[0]?.Env?.['CODE'];
  };
  await project.release('three');
  cluster.nodeOf(must(cluster.live('shop')[0], 'allocation')).outcome = () => ({ status: 'running' });
  await project.submit(mockProjectJob('four', { web: { Update: { Surge: 1 } } }));
  await cluster.until(() => cluster.live('shop').length === 2, 10_000);
  assert.equal(await entered(), 'three');
});
