// SPDX-License-Identifier: MPL-2.0
// Tests updates that omit a restriction, on a terminal and in a script.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { aclCluster, FakeTerminal } from '#testing';
import { dispatch } from '../run.ts';

interface Input {
  /** The standard input. */
  readonly file?: string;
  /** The answer to every question. Without one, there is no terminal. */
  readonly answer?: string;
}

/** Returns a function that runs a command, and returns its exit code, standard error and standard output. */
async function setUp(t: TestContext): Promise<(line: string, input?: Input) => Promise<string>> {
  const { root, port, cluster } = await aclCluster(t);
  return async (line, { file = '', answer } = {}) => {
    const ui = new FakeTerminal();
    const code = await dispatch(line.split(' '), {
      ui,
      cwd: '/',
      clock: cluster.clock,
      signal: t.signal,
      stdinIsPiped: false,
      env: { NOMAD_ADDR: `http://127.0.0.1:${port}`, NOMAD_TOKEN: root },
      ...(answer !== undefined && { ask: async () => answer }),
      readInput: async () => file,
      readBytes: async () => Buffer.from(file),
    });
    return `${code} ${ui.err}${ui.out}`;
  };
}

test('a Sentinel policy keeps its level on a terminal, and loses it with a warning in a script', async (t) => {
  const run = await setUp(t);
  const apply = 'sentinel apply -builtin no-privileged';
  const level = async (): Promise<string | undefined> =>
    /advisory|\w+-mandatory/.exec(await run('sentinel list'))?.[0];
  assert.match(await run(apply, { answer: 'n' }), /^0 Successfully/);
  assert.equal(await level(), 'advisory');
  assert.match(await run(`${apply} -level hard-mandatory`), /^0 Successfully/);
  assert.match(await run(apply, { answer: 'n' }), /^0 Successfully/);
  assert.match(await run(`${apply} -level advisory`, { answer: 'n' }), /^1 .*becomes advisory.*Canceled/s);
  assert.equal(await level(), 'hard-mandatory');
  assert.match(await run(apply), /^0 .*it becomes advisory instead of hard-mandatory/s);
  assert.equal(await level(), 'advisory');
});

test('a namespace file that drops a restriction gets a warning, and a question on a terminal', async (t) => {
  const run = await setUp(t);
  const open = 'name = "team"\n';
  const strict = `${open}capabilities {\ndisabled_task_drivers = ["raw_exec"]\n}\n`;
  const apply = (input: Input): Promise<string> => run('namespace apply -', input);
  for (const _ of [1, 2]) assert.match(await apply({ file: strict, answer: 'n' }), /^0 Successfully/);
  assert.match(await apply({ file: open, answer: 'n' }), /^1 .*no longer denies.*Canceled/s);
  assert.match(await apply({ file: open }), /^0 .*it no longer denies the task drivers raw_exec/s);
  assert.match(await apply({ file: open }), /^0 Successfully/);
});
