// SPDX-License-Identifier: MPL-2.0
// Two servers stay off until their certificates have expired, and then reconnect automatically.

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { test } from 'node:test';
import { TestCa } from '../../src/testing/test-ca.ts';
import { TestEtcd, withoutEtcd } from '../fixtures/engine/test-etcd.ts';
import { processesOf } from './stage/processes.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { type AgentSetup, Stage, type TestAgent } from './stage/stage.ts';
import { type Files, filesOf, gossipKey, hcl, secondServer, serai } from './stage/two-servers.ts';

/** Simulates a power failure: neither the agent nor its etcd shuts down gracefully. */
async function off({ running }: TestAgent, { directory }: Files): Promise<void> {
  const { pid } = JSON.parse(readFileSync(join(directory, 'etcd/process.json'), 'utf8')) as { pid: number };
  await running.stop('SIGKILL');
  process.kill(-pid, 'SIGKILL');
  await eventually('its etcd is gone', waitTimeoutMs, () => processesOf(directory).length === 0 || undefined);
}

/** Replaces the certificates that were valid for days with expired ones. */
async function expire({ directory, certificate }: Files): Promise<void> {
  const ca = await TestCa.create();
  const old = await ca.issue({ notBeforeMs: -7_200_000, notAfterMs: -3_600_000 });
  writeFileSync(certificate, old.certificatePem);
  if (!existsSync(join(directory, 'etcd'))) return;
  writeFileSync(join(directory, 'etcd/peer.pem'), old.certificatePem);
  writeFileSync(join(directory, 'etcd/peer-key.pem'), old.keyPem);
}

/** Returns the result of an HTTPS request with this client certificate: an error or a status. */
function answerTo(address: string, files: Files, certificate: string): Promise<number | string> {
  const [ca, cert, key] = [files.ca, certificate, files.key].map((path) => readFileSync(path));
  return new Promise((resolve) => {
    const options = { host: address, port: 4646, path: '/v1/status/leader', servername: 'localhost' };
    const asked = request({ ...options, ca, cert, key, agent: false }, (response) => {
      response.resume();
      resolve(response.statusCode ?? 0);
    });
    asked.on('error', () => resolve('refused'));
    asked.end();
  });
}

test('servers recover automatically when all their certificates expired while they were down', {
  skip: withoutEtcd,
}, async (t) => {
  const stage = new Stage(t);
  const one = filesOf(stage, 's1');
  const two = filesOf(stage, 's2');
  const setups: AgentSetup[] = [
    {
      name: 's1',
      address: stage.address(),
      flags: [],
      hcl: hcl(`bootstrap_expect = 1\n  encrypt = "${gossipKey}"`, ''),
    },
  ];
  const first = await stage.agent(setups[0]);
  setups.push(await secondServer(stage, first));
  const second = await stage.agent(setups[1]);
  await serai(second, two, 'namespace apply -description=kept proof');

  const forEtcd = join(one.directory, 'pki/etcd.pem');
  assert.equal(statSync(forEtcd).mode & 0o777, 0o600);
  assert.equal(await answerTo(first.address, one, one.certificate), 200);
  assert.equal(await answerTo(first.address, one, forEtcd), 'refused', 'it opens etcd and nothing else');

  await Promise.all([off(first, one), off(second, two)]);
  await Promise.all([one, two].map(expire));
  // The servers wait for each other, and then for the previous leader's lease to expire.
  const again = await Promise.all(setups.map((setup) => stage.agent(setup)));
  for (const [at, files] of [one, two].entries()) {
    const agent = again[at] as TestAgent;
    assert.match(await serai(agent, files, 'namespace list'), /proof/);
    const { validToDate } = new X509Certificate(readFileSync(files.certificate));
    assert.ok(validToDate.getTime() > Date.now() + 3_600_000, 'a certificate for days, not for minutes');
  }
  // Stop both at once. Otherwise the last one would wait for a quorum.
  await Promise.all([one, two].map((files, at) => off(again[at] as TestAgent, files)));
});

test('a joined server on an external etcd restarts alone with an expired certificate', {
  skip: withoutEtcd,
}, async (t) => {
  const etcd = await TestEtcd.start();
  const stage = new Stage(t);
  t.after(() => etcd.remove());
  const state = `endpoints = ["${etcd.endpoint}"]`;
  const two = filesOf(stage, 's2');
  const first = await stage.agent({
    name: 's1',
    flags: [],
    hcl: hcl(`bootstrap_expect = 1\n  encrypt = "${gossipKey}"`, '', state),
  });
  const setup = await secondServer(stage, first, { state });
  const second = await stage.agent(setup);
  await eventually(
    'both gossip',
    waitTimeoutMs,
    async () =>
      /^s1\.global .* alive .*\ns2\.global .* alive /m.test(await serai(second, two, 'server members')) ||
      undefined,
  );
  await serai(second, two, 'namespace apply -description=kept proof');
  await Promise.all([first, second].map(({ running }) => running.stop('SIGKILL')));
  await expire(two);
  const alone = await stage.agent({ ...setup, startMs: waitTimeoutMs });
  assert.match(await serai(alone, two, 'namespace list'), /proof/);
});
