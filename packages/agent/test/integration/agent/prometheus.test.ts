// SPDX-License-Identifier: MPL-2.0
// Tests the Prometheus example: Prometheus's own tool accepts the rules, and a real Prometheus uses them to scrape a
// real agent.

import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Agent } from '#agent';
import { systemClock } from '#base';
import { noAcls } from '#server';
import { freePort } from '#testing';
import { testAgentOptions, testServerOptions } from '../../../src/testing/agent-options.ts';

const examples = join(import.meta.dirname, '../../../../../examples/prometheus');
const installed = spawnSync('promtool', ['--version']).status === 0;
const skip = installed || process.env['CI'] === 'true' ? false : 'prometheus is not installed';

test('promtool accepts the example files, and the alerts fire when expected', { skip }, () => {
  const promtool = (...args: readonly string[]): string =>
    execFileSync('promtool', args, { cwd: examples, encoding: 'utf8', stdio: 'pipe' });
  assert.match(promtool('check', 'config', 'prometheus.yml'), /SUCCESS/);
  assert.match(promtool('test', 'rules', 'security.test.yml'), /SUCCESS/);
});

interface Answer {
  readonly data: {
    readonly result?: readonly { readonly value: readonly [number, string] }[];
    readonly groups?: readonly {
      readonly rules: readonly { readonly name: string; readonly health: string }[];
    }[];
  };
}

/** Polls until the response is acceptable, because the machine may be busy. */
async function ask(port: number, path: string, enough: (answer: Answer) => boolean): Promise<Answer> {
  for (let i = 0; i < 600; i++) {
    const response = await fetch(`http://127.0.0.1:${port}/api/v1/${path}`).catch(() => undefined);
    const answer = response?.ok ? ((await response.json()) as Answer) : undefined;
    if (answer && enough(answer)) return answer;
    await systemClock.sleep(100);
  }
  return assert.fail(`${path}: no such answer`);
}

async function scrape(t: TestContext, directory: string, target: string): Promise<number> {
  cpSync(examples, directory, { recursive: true });
  const file = join(directory, 'prometheus.yml');
  const config = readFileSync(file, 'utf8').replace('127.0.0.1:4646', target).replaceAll(': 10s', ': 1s');
  writeFileSync(file, config);
  const port = await freePort();
  const args = [
    `--config.file=${file}`,
    `--storage.tsdb.path=${join(directory, 'data')}`,
    `--web.listen-address=127.0.0.1:${port}`,
  ];
  const child: ChildProcess = spawn('prometheus', args, { stdio: 'ignore' });
  t.after(async () => {
    const ended = once(child, 'exit');
    child.kill();
    await ended;
  });
  return port;
}

test('Prometheus scrapes an agent and evaluates the rules', { skip }, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-prometheus-'));
  t.after(() => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  const agent = new Agent(testAgentOptions(directory, { client: null }), () => {});
  await agent.start();
  t.after(() => agent.stop());
  const target = `127.0.0.1:${agent.httpAddresses[0]?.port}`;
  const refused = await fetch(`http://${target}/v1/jobs`, { method: 'PUT', body: '{"Job":{}}' });
  assert.equal(refused.ok, false);
  const port = await scrape(t, join(directory, 'prometheus'), target);
  const failures = 'query?query=nomad_client_job_register_failure';
  const answer = await ask(port, failures, ({ data }) => (data.result?.length ?? 0) > 0);
  assert.equal(answer.data.result?.[0]?.value[1], '1');
  const healthy = ({ data }: Answer): boolean => {
    const rules = data.groups?.flatMap((group) => group.rules) ?? [];
    return rules.length >= 6 && rules.every(({ health }) => health === 'ok');
  };
  await ask(port, 'rules', healthy);
});

test('an agent with ACLs says at startup that Prometheus needs a token', async (t) => {
  for (const enabled of [true, false]) {
    const directory = mkdtempSync(join(tmpdir(), 'serai-prometheus-'));
    t.after(() => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
    const server = testServerOptions({ acl: { ...noAcls, enabled } });
    const options = testAgentOptions(directory, { client: null, server, acl: { enabled, ttlMs: 30_000 } });
    const lines: string[] = [];
    const agent = new Agent(options, (line) => void lines.push(line));
    await agent.start();
    await agent.stop();
    assert.equal(lines.join('').includes('Prometheus needs a token with agent:read'), enabled);
  }
});
