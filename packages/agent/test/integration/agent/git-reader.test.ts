// SPDX-License-Identifier: MPL-2.0
// Tests the limits of a Git source, `maxGitSourceBytes` and `gitSourceTimeoutMs`, with a fake fetcher process.

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { AppError, nullLogger, seededRandom } from '#base';
import { emptyTaskSetup } from '#drivers';
import { Supervisor, type SupervisorSession } from '#supervisor';
import { FakeExec, VirtualClock } from '#testing';
import { gitSourceReader } from '../../../src/agent/servers/git-reader.ts';
import { DownloadBudget } from '../../../src/artifact/fetch/budget.ts';
import { type FetchRequest, fetchCommitName } from '../../../src/artifact/protocol.ts';

const source = {
  url: 'https://git.test/jobs.git',
  path: '',
  branch: 'main',
  seed: '',
  knownCommit: 'abc',
  username: '',
  password: '',
  sshKey: '',
  knownHosts: '',
  caCertPem: '',
  signers: '',
  appliedCommit: '',
};

/** The client's own artifact settings are more generous than the limits of a Git source. */
const artifacts = {
  limits: { downloadBytes: 0, unpackedBytes: 0, files: 0 },
  timeouts: { httpMs: 3_600_000, gitMs: 3_600_000, s3Ms: 3_600_000 },
  isolated: false,
  extraPaths: [],
  env: {},
  inspect: true,
};

function setUp(t: TestContext) {
  const dataDir = mkdtempSync(join(tmpdir(), 'serai-git-'));
  // The downloader reads the known_hosts file in the home directory.
  const { HOME: home } = process.env;
  process.env['HOME'] = dataDir;
  t.after(() => {
    if (home === undefined) delete process.env['HOME'];
    else process.env['HOME'] = home;
    rmSync(dataDir, { recursive: true, force: true, maxRetries: 10 });
  });
  const clock = new VirtualClock();
  const open = t.mock.method(Supervisor.prototype, 'open');
  const reader = gitSourceReader(
    { dataDir, artifacts },
    { clock, random: seededRandom(1), log: nullLogger, serveApi: () => {} },
  );
  /** Starts to read the source. The outcome is the commit or the error's message. */
  const start = () => {
    const fetcher = new FakeExec({ ...emptyTaskSetup, command: [], paths: { taskDir: '', localDir: '' } });
    open.mock.mockImplementation(async () => fetcher as unknown as SupervisorSession);
    const outcome = reader({ ...source, compose: 'no' }, t.signal).then(
      ({ commit }) => commit,
      (error: Error) => error.message,
    );
    return { fetcher, outcome };
  };
  return { stateDir: join(dataDir, 'git-sources'), clock, start };
}

test('a Git source of more than 256 MiB is rejected', async (t) => {
  const { stateDir, start } = setUp(t);
  const read = async (bytes: number): Promise<string> => {
    const { fetcher, outcome } = start();
    const { limits } = (await json(fetcher.stdin)) as FetchRequest;
    const checkout = readdirSync(stateDir).find((name) => name.startsWith('checkout-')) ?? '';
    writeFileSync(join(stateDir, checkout, fetchCommitName), source.knownCommit);
    try {
      new DownloadBudget(limits).check('downloadBytes', bytes);
      fetcher.stdout.write(`${JSON.stringify({ kind: 'done' })}\n`);
    } catch (error) {
      const { code, message } = AppError.from(error);
      fetcher.stdout.write(`${JSON.stringify({ kind: 'failed', code, message })}\n`);
    }
    fetcher.exit(0);
    return await outcome;
  };
  assert.equal(await read(256 * 2 ** 20), source.knownCommit);
  assert.match(await read(256 * 2 ** 20 + 1), /^the download has more than 268435456 bytes/);
});

test('fetching a Git source is stopped when it exceeds the timeout', async (t) => {
  const { clock, start } = setUp(t);
  const { fetcher, outcome } = start();
  await clock.waitForTimers();
  await clock.advance(119_999);
  assert.equal(fetcher.killed, false);
  await clock.advance(1);
  assert.equal(fetcher.killed, true);
  assert.match(await outcome, /was not downloaded within 120 s$/);
});
