// SPDX-License-Identifier: MPL-2.0
// Tests a real Serf agent in our gossip pool: it joins with the key and its tags, lists members, leaves, fails and
// changes keys.

import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import { Gossip, GossipKey, Keyring, type KeyringStore, localAreaTiming } from '#gossip';
import { freePorts } from '#testing';

const installed = spawnSync('serf', ['version']).status === 0;
const skip = installed || process.env['CI'] === 'true' ? false : 'serf is not installed';
const tags = { role: 'nomad', region: 'global', dc: 'dc1', port: '4647', build: '1.6.5' };
/** Timeout for a condition on a loaded machine, in milliseconds. */
const withinMs = 60_000;

class Store implements KeyringStore {
  ring = new Keyring([GossipKey.generate(systemRandom)]);
  async replace(ring: Keyring): Promise<void> {
    this.ring = ring;
  }
}

async function member(t: TestContext, keyring: KeyringStore): Promise<Gossip> {
  const local = { host: '127.0.0.1', port: 0 };
  const gossip = new Gossip(
    { name: 'ours.global', bind: local, advertise: local, tags, timing: localAreaTiming },
    {
      clock: systemClock,
      random: systemRandom,
      log: nullLogger,
      metrics: nullMetrics,
      keyring,
      refuses: (_name, { role }) => (role === 'nomad' ? undefined : 'is not a server'),
    },
  );
  await gossip.start();
  t.after(() => gossip.stop());
  return gossip;
}

interface SerfAgent {
  readonly process: ChildProcess;
  readonly port: number;
  /** Runs a command against the Serf agent and returns its output. */
  readonly ask: (...args: readonly string[]) => Promise<string>;
}

async function eventually(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  const deadlineMs = systemClock.monotonicMs() + withinMs;
  while (!(await holds())) {
    assert.ok(systemClock.monotonicMs() < deadlineMs, `not in time: ${what}`);
    await systemClock.sleep(100);
  }
}

async function serf(
  t: TestContext,
  options: { readonly key: string; readonly role?: string },
): Promise<SerfAgent> {
  for (let attempt = 0; attempt < 10; attempt++) {
    const [port = 0, rpcPort] = await freePorts(2);
    const rpc = `127.0.0.1:${rpcPort}`;
    const args = [
      '-node=real.global',
      `-bind=127.0.0.1:${port}`,
      `-rpc-addr=${rpc}`,
      `-tag=role=${options.role ?? 'nomad'}`,
    ];
    const child = spawn(
      'serf',
      ['agent', ...args, ...(options.key === '' ? [] : [`-encrypt=${options.key}`])],
      {
        stdio: 'ignore',
      },
    );
    t.after(() => child.kill('SIGKILL'));
    const ask = (...command: readonly string[]): Promise<string> => {
      const [name = '', ...rest] = command;
      return new Promise((resolve) => {
        execFile('serf', [name, `-rpc-addr=${rpc}`, ...rest], (_error, stdout, stderr) =>
          resolve(stdout + stderr),
        );
      });
    };
    await eventually(
      'serf runs',
      async () => child.exitCode !== null || /real\.global/.test(await ask('members')),
    );
    if (child.exitCode === null) return { process: child, port, ask };
  }
  throw new Error('serf does not start');
}

const statusOf = (gossip: Gossip, name: string): string | undefined =>
  gossip.members().find((each) => each.name === name)?.status;

test('a real Serf agent joins, is listed with its tags, leaves, rejoins and fails', {
  skip,
}, async (t) => {
  const keyring = new Store();
  const gossip = await member(t, keyring);
  const { port } = gossip.self();
  const key = keyring.ring.primary.text.reveal();
  const first = await serf(t, { key });
  assert.match(
    await first.ask('join', `127.0.0.1:${port}`),
    /Successfully joined cluster by contacting 1 nodes/,
  );
  await eventually('we see it', () => statusOf(gossip, 'real.global') === 'alive');
  assert.deepEqual(gossip.members().find(({ name }) => name === 'real.global')?.tags, { role: 'nomad' });
  assert.match(await first.ask('members'), /ours\.global +127\.0\.0\.1:\d+ +alive .*build=1\.6\.5/);
  // Both sides change and list keys.
  const other = GossipKey.generate(systemRandom);
  const report = await gossip.keys.run('install', other);
  assert.deepEqual([report.members, report.answered, [...report.problems]], [2, 2, []]);
  assert.match(
    await first.ask('keys', '-list'),
    new RegExp(`${other.text.reveal().replaceAll('+', '\\+')} +\\[2/2\\]`),
  );
  assert.match(await first.ask('keys', `-use=${other.text.reveal()}`), /Successfully/);
  assert.ok(keyring.ring.primary.equals(other));
  first.process.kill('SIGINT');
  await eventually('it has left', () => statusOf(gossip, 'real.global') === 'left');
  if (first.process.exitCode === null) await once(first.process, 'exit');
  const second = await serf(t, { key: other.text.reveal() });
  const { failures } = await gossip.join([`127.0.0.1:${second.port}`]);
  assert.deepEqual(failures, []);
  await eventually('it is back', () => statusOf(gossip, 'real.global') === 'alive');
  second.process.kill('SIGKILL');
  await eventually('it has failed', () => statusOf(gossip, 'real.global') === 'failed');
  await gossip.forceLeave('real.global');
  assert.equal(statusOf(gossip, 'real.global'), 'left');
});

test('a Serf agent with the wrong key, no key or no server tags cannot join', {
  skip,
}, async (t) => {
  const keyring = new Store();
  const gossip = await member(t, keyring);
  const address = `127.0.0.1:${gossip.self().port}`;
  const cases = [
    {
      key: GossipKey.generate(systemRandom).text.reveal(),
      refusal: /No installed keys could decrypt the message/,
    },
    { key: '', refusal: /encrypted and encryption is not configured/ },
    { key: keyring.ring.primary.text.reveal(), role: 'web', refusal: /is not a server/ },
  ];
  for (const { refusal, ...options } of cases) {
    const agent = await serf(t, options);
    assert.match(await agent.ask('join', address), refusal);
    await assert.rejects(gossip.join([`127.0.0.1:${agent.port}`]), /Failed to join/);
    assert.deepEqual(
      gossip.members().map(({ name }) => name),
      ['ours.global'],
    );
    agent.process.kill('SIGKILL');
  }
});
