// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Job_Restart } from '@serai/api';
import { systemClock } from '#base';
import {
  FakeTerminal,
  healthyOutcome,
  mockJob,
  mockNode,
  mockTask,
  mockTaskGroup,
  mockUpdate,
  seraiAttributes,
  TestCluster,
  testHttp,
} from '#testing';
import { dispatch } from '../../run.ts';

const web = (VERSION: string) =>
  mockJob({
    ID: 'web',
    TaskGroups: [
      mockTaskGroup({ Count: 1, Update: mockUpdate({ Surge: 1 }), Tasks: [mockTask({ Env: { VERSION } })] }),
    ],
  });

/** Runs `job restart` while `replace` has a surge replacement starting, and returns its output. */
async function restartDuring(
  t: TestContext,
  replace: (cluster: TestCluster) => Promise<unknown>,
): Promise<string> {
  const cluster = await TestCluster.start(t);
  const node = await cluster.addNode({
    Attributes: { ...mockNode().Attributes, ...seraiAttributes },
  });
  await cluster.run(web('one'));
  const old = cluster.live('web')[0]?.ID;
  const ui = new FakeTerminal();
  node.outcome = ({ ID }) => (ID === old || ui.out.includes('wait') ? healthyOutcome : { status: 'running' });
  await replace(cluster);
  await cluster.settle();
  assert.equal(cluster.live('web').length, 2);
  const http = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  const code = await dispatch(['job', 'restart', '-yes', '-on-error=fail', 'web'], {
    ui,
    env: { NOMAD_ADDR: `http://127.0.0.1:${http.port}` },
    cwd: '/',
    // The cluster advances whenever the command pauses.
    clock: Object.create(systemClock, { sleep: { value: () => cluster.advance(100) } }),
    signal: t.signal,
    readInput: () => assert.fail('no input'),
    readBytes: () => assert.fail('no input'),
    stdinIsPiped: false,
    program: 'serai',
  });
  assert.equal(code, 0, ui.out + ui.err);
  await cluster.settle();
  assert.equal(cluster.live('web').length, 1);
  return ui.out;
}

test('job restart skips an allocation that another restart is replacing', async (t) => {
  const out = await restartDuring(t, (cluster) => cluster.call(Job_Restart, { JobID: 'web' }));
  assert.match(out, /was already replaced by/);
});

test('job restart skips an allocation that a surge update is replacing', async (t) => {
  assert.match(await restartDuring(t, (cluster) => cluster.register(web('two'))), /was already replaced by/);
});
