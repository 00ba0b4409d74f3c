// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeTerminal, TestCluster, TestProject, testHttp } from '#testing';
import { dispatch } from '../../run.ts';

test('standard input carries one value, or several as in .env, and no error quotes it', async (t) => {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  const spans = [
    { Name: 'A', Start: 0, End: 6 },
    { Name: 'B', Start: 7, End: 13 },
  ];
  await project.release('one', 'leaked leaked', { Spans: { web__KEY: spans } });
  const { port } = await testHttp(t, { dependencies: { rpc: cluster.rpc } });

  const set = async (argument: string, input: string): Promise<string> => {
    const ui = new FakeTerminal();
    // The cluster's time passes as fast as it can, which must not time requests out.
    const clock = {
      nowMs: () => cluster.clock.nowMs(),
      monotonicMs: () => cluster.clock.monotonicMs(),
      sleep: async () => {},
      after: () => ({ cancel: () => {} }),
    };
    const env = { NOMAD_ADDR: `http://127.0.0.1:${port}` };
    const context = { ui, env, clock, signal: t.signal, cwd: import.meta.dirname, stdinIsPiped: true };
    let code: number | undefined;
    void dispatch(['compose', 'env', 'set', '-p', 'shop', argument], {
      ...context,
      readInput: async () => input,
    } as never).then((result) => {
      code = result;
    });
    while (code === undefined) {
      await cluster.advance(200);
      await new Promise(setImmediate);
    }
    assert.doesNotMatch(ui.all, /HUSH/);
    return `${code} ${ui.all}`;
  };

  assert.match(await set('A', 'HUSH\n'), /^1 .*also in B/s);
  assert.match(await set('-', "# both\nA='HUSH$1'\nB=${A}\n"), /^0 /);
  assert.equal(await project.running(), 'one:HUSH$1 HUSH$1');

  for (const input of ['', 'HUSH', 'A=1\nB=1\nHUSH', 'A=1\nHUSH HUSH', 'A=${HUSH', 'A="HUSH'])
    assert.match(await set('-', input), /^1 .*NAME=value/s);
  assert.match(await set('-', 'A=x$HUSH\nB=x'), /^1 .*value of A .*single quotes/s);

  assert.match(await set('-', 'A=first\nB=second'), /^0 /);
  assert.match(await set('A', 'B=HUSH\n'), /^0 /);
  assert.equal(await project.running(), 'one:B=HUSH second');
});
