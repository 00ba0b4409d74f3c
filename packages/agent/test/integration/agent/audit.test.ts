// SPDX-License-Identifier: MPL-2.0
// Tests a complete agent with typical audit blocks, and what common greps find in the audit log.

import assert from 'node:assert/strict';
import { appendFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Agent } from '#agent';
import { readEvent } from '#audit';
import { systemClock } from '#base';
import { type CompiledConfig, compileConfig, loadConfig } from '#config';
import { noAcls } from '#server';
import { FakeTerminal, mockJob, mockProjectJob } from '#testing';
import { auditOptions } from '../../../src/agent/audit-trail.ts';
import { dispatch } from '../../../src/cli/run.ts';
import { testAgentOptions, testServerOptions } from '../../../src/testing/agent-options.ts';
import { eventually, waitTimeoutMs } from '../../e2e/stage/program.ts';

const guide = join(import.meta.dirname, '../../fixtures/guides/001-audit.hcl');
const network = { hostName: 'host', addresses: [], defaultInterface: '' };

function configOf(text: string, directory: string): CompiledConfig {
  const files = { kind: () => 'file' as const, list: () => [], read: () => Buffer.from(text) };
  const flags = { dev: true, 'data-dir': directory };
  return compileConfig(loadConfig({ paths: ['a.hcl'], flags, environment: {} }, files), { network }).config;
}

interface Audited {
  readonly agent: Agent;
  readonly directory: string;
  /** Lines of the agent's own log. */
  readonly lines: readonly string[];
  readonly log: () => string;
  readonly ask: (method: string, path: string, body?: unknown, token?: string) => Promise<number>;
  /** The token secret of each response, in order, or '' if it had none. */
  readonly secrets: readonly string[];
}

async function start(t: TestContext, text: (directory: string) => string, withAcl = false): Promise<Audited> {
  const directory = mkdtempSync(join(tmpdir(), 'serai-audit-'));
  const options = testAgentOptions(directory, { client: null });
  const audit = auditOptions(configOf(text(directory), options.dataDir), options.dataDir);
  const server = testServerOptions({ acl: { ...noAcls, enabled: withAcl } });
  const lines: string[] = [];
  const agent = new Agent({ ...options, server, audit }, (line) => lines.push(line));
  t.after(() => agent.stop());
  t.after(() => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  await agent.start();
  const [address] = agent.httpAddresses;
  const secrets: string[] = [];
  const file = audit?.sinks[0]?.path ?? '';
  return {
    agent,
    directory,
    secrets,
    lines,
    log: () => readFileSync(file, 'utf8'),
    ask: async (method, path, body, token = '') => {
      const answer = await fetch(`http://127.0.0.1:${address?.port}${path}`, {
        method,
        headers: { 'X-Nomad-Token': token },
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      });
      const made = (await answer.json().catch(() => ({}))) as { readonly SecretID?: string };
      secrets.push(made?.SecretID ?? '');
      return answer.status;
    },
  };
}

async function command(line: readonly string[], cwd: string): Promise<{ code: number; ui: FakeTerminal }> {
  const ui = new FakeTerminal();
  const code = await dispatch(line, {
    ui,
    env: { HOME: cwd },
    cwd,
    clock: systemClock,
    signal: new AbortController().signal,
    readInput: async () => assert.fail('reads'),
    readBytes: async () => assert.fail('reads'),
    stdinIsPiped: false,
  });
  return { code, ui };
}

test("the guide's audit blocks work with its grep commands and a search, and a tampered line is detected", async (t) => {
  const text = readFileSync(guide, 'utf8');
  const { agent, directory, log, ask } = await start(t, (base) =>
    text.replace('/var/log/nomad/audit.log', join(base, 'audit.log')),
  );
  assert.equal(await ask('PUT', '/v1/jobs', { Job: { ...mockJob(), ID: 'web', Namespace: 'default' } }), 200);
  assert.equal(await ask('GET', '/v1/job/nope?token=canary-secret'), 404);
  await agent.stop();
  const found = log()
    .split('\n')
    .filter((line) => line.includes('job.register'));
  assert.equal(found.length, 2);
  assert.match(found[1] ?? '', /"object":"web"/);
  assert.doesNotMatch(log(), /canary/);

  const data = ['-data-dir', join(directory, 'data')];
  const search = await command(['audit', 'search', ...data, '-operation', 'job.*', 'audit.log'], directory);
  assert.match(
    search.ui.out,
    /anonymous +job\.register +web +default +ok +127\.0\.0\.1 +-\n.* job\.get +nope +default +not found/,
  );
  assert.equal((await command(['audit', 'verify', ...data, 'audit.log'], directory)).code, 0);
  appendFileSync(join(directory, 'audit.log'), `${found[0]}\n`);
  const verified = await command(['audit', 'verify', ...data, 'audit.log'], directory);
  assert.equal(verified.code, 1);
  assert.match(verified.ui.out, /^audit\.log:\d+: line 2 appears after line \d+$/m);
});

test("the guide's search and grep find a project's release, and that it failed later", async (t) => {
  const { directory, log, ask } = await start(t, () => 'audit { enabled = true }\n');
  const release = { Job: mockProjectJob('one'), Items: { web__KEY: 'canary' } };
  assert.equal(await ask('PUT', '/v1/projects', release), 200);
  // There is no node to run it.
  await eventually('the release fails', waitTimeoutMs, () => log().includes('operation failed') || undefined);

  const search = ['audit', 'search', '-operation', 'job.*', 'data/audit/audit.log'];
  const { out } = (await command(search, directory)).ui;
  assert.match(out, /project\.release +shop +default +ok/);
  assert.match(out, /project\.release +shop +default +operation failed/);
  assert.match(log(), /"name":"project\.release".*"effect":"job\.register"/);
  assert.doesNotMatch(log(), /canary/);
});

test("an agent with an unwritable audit log does not start, and Nomad's audit block is supported", async (t) => {
  const text = `audit {
    enabled = true
    sink "full" { type = "file"  delivery_guarantee = "enforced"  format = "json"  path = "/dev/full" }
    filter "own" { type = "HTTPEvent"  endpoints = ["/v1/jobs"]  stages = ["*"]  operations = ["GET"] }
  }`;
  await assert.rejects(
    start(t, () => text),
    /the audit log \/dev\/full can't be written/,
  );
  const { log, ask } = await start(t, () => text.replace(/path = .*? }/, '}'));
  assert.equal(await ask('GET', '/v1/jobs'), 200);
  assert.equal(await ask('GET', '/v1/nodes'), 200);
  assert.deepEqual([...log().matchAll(/"endpoint":"(.*?)"/g)].map(([, path]) => path).slice(0, 1), [
    '/v1/nodes',
  ]);
});

test('the audit log records who created tokens and who was denied and why, without token secrets', async (t) => {
  const { agent, lines, secrets, log, ask } = await start(t, () => 'audit {\n  enabled = true\n}', true);
  assert.equal(await ask('PUT', '/v1/acl/bootstrap'), 200);
  const [root = ''] = secrets;
  const token = { Name: 'ci', Type: 'client', Policies: ['none'] };
  assert.equal(await ask('PUT', '/v1/acl/token', token, root), 200);
  const [, ci = ''] = secrets;
  assert.equal(await ask('PUT', '/v1/jobs', { Job: { ...mockJob(), ID: 'web' } }, ci), 403);
  assert.equal(await ask('GET', '/v1/jobs', undefined, '11111111-1111-1111-1111-111111111111'), 403);
  await agent.stop();
  const calls = log()
    .split('\n')
    .flatMap((line) => readEvent(line) ?? []);
  const ended = calls.filter(({ Status }) => Status > 0);
  assert.deepEqual(
    ended.map(({ Operation, Error: error }) => [Operation, error]),
    [
      ['token.bootstrap', ''],
      ['token.create', ''],
      ['job.register', 'permission denied'],
      ['job.list', 'authentication failed'],
    ],
  );
  assert.equal(ended[2]?.AccessorID, ended[1]?.Object, 'the token that was made is the one that was refused');
  assert.match(ended[2]?.ExplanationID ?? '', /^[0-9a-f]{16}$/);
  for (const text of ['permission denied', 'authentication failed'])
    assert.ok(
      lines.some((line) => line.includes(text)),
      text,
    );
  const everything = log() + lines.join('');
  for (const secret of [root, ci]) assert.ok(secret.length > 30 && !everything.includes(secret));
});
