// SPDX-License-Identifier: MPL-2.0
// Tests the limits and the lifecycle of real evaluator processes.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { EvaluatorPool } from '#template';
import { VirtualClock } from '#testing';
import { evaluatorIdleTimeoutMs, templateRenderTimeoutMs } from '../../../src/template/evaluator/limits.ts';
import { eventually, waitTimeoutMs } from '../../e2e/stage/program.ts';
import {
  evaluatorEntry,
  evaluatorsOf,
  isEvaluator,
  memoryHog,
  procFile,
  requestOf,
  timeHog,
} from '../../fixtures/template/evaluator.ts';

const until = (what: string, condition: () => boolean): Promise<unknown> =>
  eventually(what, waitTimeoutMs, async () => condition() || undefined);
const noneLeft = (): Promise<unknown> => until('no evaluator', () => evaluatorsOf(process.pid).length === 0);

/** Uses virtual time, so that limits expire only when the test advances the clock. */
function setUp(t: TestContext, entry = evaluatorEntry) {
  const clock = new VirtualClock();
  const pool = new EvaluatorPool({ entry }, { clock });
  const keepAlive = setInterval(() => {}, 1_000);
  t.after(async () => {
    pool.stop();
    await noneLeft();
    clearInterval(keepAlive);
  });
  const render = (text: string, namespace = 'a', signal = new AbortController().signal): Promise<string> =>
    pool.render(requestOf(text, `local/${namespace}`), { namespace, job: 'j', signal }).then(
      ({ bytes }) => Buffer.from(bytes).toString(),
      (error: Error) => error.message,
    );
  return { clock, render };
}

test('an evaluator starts on demand without environment, is reused, and stops when idle', async (t) => {
  const { clock, render } = setUp(t);
  assert.deepEqual(evaluatorsOf(process.pid), []);
  assert.equal(await render('{{ add 1 2 }}'), '3');
  const [pid = 0] = evaluatorsOf(process.pid);
  assert.doesNotMatch(procFile(pid, 'environ'), /PATH=|HOME=/);
  assert.match(procFile(pid, 'limits'), /Max core file size +0 +0/);
  assert.match(procFile(pid, 'limits'), /Max data size +\d+ +\d+/);
  assert.equal(procFile(pid, 'oom_score_adj'), '1000\n');
  assert.match(await render('{{ nope }}'), /local\/a:1:4: function "nope" not defined/);
  assert.equal(await render('{{ sockaddr "GetInterfaceIP \\"lo\\"" }}', 'b'), '127.0.0.1');
  assert.deepEqual(evaluatorsOf(process.pid), [pid]);
  await clock.advance(evaluatorIdleTimeoutMs);
  await noneLeft();
});

// Covers `maxEvaluatorHeapBytes`.
test('a template that exceeds the memory limit fails alone', async (t) => {
  const { render } = setUp(t);
  const [hog, next] = await Promise.all([render(memoryHog), render('{{ 1 }}')]);
  assert.match(hog, /^template: local\/a: rendering exceeded the memory limit of 256 MiB; build smaller/);
  assert.equal(next, '1');
});

test('100 slow templates use one process, and do not delay another namespace', async (t) => {
  const { clock, render } = setUp(t);
  await render('{{ 1 }}');
  const stopped = new AbortController();
  const [first, ...rest] = Array.from({ length: 100 }, () => render(timeHog, 'a', stopped.signal));
  assert.equal(await render('{{ 2 }}', 'b'), '2');
  assert.equal(evaluatorsOf(process.pid).length, 2);
  await clock.advance(templateRenderTimeoutMs);
  assert.match(
    (await first) ?? '',
    /^template: local\/a: rendering exceeded the time limit of 15 s; use fewer/,
  );
  stopped.abort(new Error('stopped'));
  assert.deepEqual(new Set(await Promise.all(rest)), new Set(['stopped']));
});

test('an evaluator that can not start fails the request with the cause', async (t) => {
  const { render } = setUp(t, '/nonexistent/template-evaluator.mjs');
  assert.match(await render('{{ 1 }}'), /did not start \(exit code 1: .*Cannot find module/);
});

test('idle and busy evaluators exit when their agent is killed', async (t) => {
  const script = `
    import { systemClock as clock } from '#base';
    import { EvaluatorPool } from '#template';
    import { evaluatorEntry as entry, requestOf } from './test/fixtures/template/evaluator.ts';
    const pool = new EvaluatorPool({ entry }, { clock });
    const render = (text, namespace) =>
      pool.render(requestOf(text), { namespace, job: '', signal: new AbortController().signal });
    await Promise.all([render('{{ 1 }}', 'a'), render('{{ 1 }}', 'b')]);
    render('{{ range loop 24 }}{{ sprig_bcrypt "x" }}{{ end }}', 'a');
    setInterval(() => console.log('ready'), 100);`;
  const agent = spawn(process.execPath, ['--input-type=module', '-e', script], {
    cwd: new URL('../../..', import.meta.url),
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.after(() => agent.kill('SIGKILL'));
  await once(agent.stdout, 'data');
  const pids = evaluatorsOf(agent.pid ?? 0);
  assert.equal(pids.length, 2);
  agent.kill('SIGKILL');
  await until('the evaluators exit', () => !pids.some(isEvaluator));
});
