// SPDX-License-Identifier: MPL-2.0
// Tests gossip CLI commands with servers in two regions and one server of another cluster.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Agent } from '#agent';
import { must, systemClock } from '#base';
import { GossipKey } from '#gossip';
import { FakeTerminal } from '#testing';
import { dispatch } from '../../../src/cli/run.ts';
import { testAgentOptions, testServerOptions } from '../../../src/testing/agent-options.ts';

const key = new GossipKey(Buffer.alloc(16, 7)).text;

const local = { addresses: [{ host: '127.0.0.1', port: 0 }] };

interface Machine {
  readonly agent: Agent;
  readonly gossipPort: number;
  /** Runs a command against this agent, and returns its exit code and all output. */
  readonly run: (line: string) => Promise<string>;
}

async function machine(t: TestContext, name: string, region: string): Promise<Machine> {
  const directory = mkdtempSync(join(tmpdir(), 'serai-gossip-'));
  t.after(() => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  const options = testAgentOptions(directory, { client: null, name, region, http: { ...local, region } });
  const agent = new Agent(
    {
      ...options,
      server: testServerOptions({ name, region }),
      gossip: { ...must(options.gossip, 'gossip'), key },
    },
    () => {},
  );
  await agent.start();
  t.after(() => agent.stop());
  const [http] = agent.httpAddresses;
  const run = async (line: string): Promise<string> => {
    const ui = new FakeTerminal();
    const env = { NOMAD_ADDR: `http://127.0.0.1:${http?.port}` };
    const code = await dispatch(line.split(' '), {
      ui,
      env,
      cwd: directory,
      clock: systemClock,
      signal: t.signal,
      stdinIsPiped: false,
      readInput: async () => '',
      readBytes: async () => new Uint8Array(),
    });
    return `${code}\n${ui.out}${ui.err}`;
  };
  const port = /\s(\d+)\s+alive/.exec(await run('server members'))?.[1];
  return { agent, gossipPort: Number(port), run };
}

test('servers join, are listed and rotate keys together, and another cluster cannot join', async (t) => {
  const here = await machine(t, 'a', 'global');
  const there = await machine(t, 'b', 'eu');
  const other = await machine(t, 'c', 'global');
  assert.match(
    await here.run(`server join 127.0.0.1:${there.gossipPort}`),
    /^0\nJoined 1 servers successfully/,
  );
  assert.match(await there.run('server members'), /^a\.global .* alive .*\nb\.eu .* alive /m);
  // Follows the steps of a guide: the old key is removed although it is in use, because all servers have the new one.
  const next = (await here.run('keygen')).split('\n')[1] ?? '';
  assert.match(await here.run(`keyring install -key=${next} -type=server`), /^0\n.*Done on 2 of 2 servers/s);
  assert.match(await there.run('keyring list -type=server'), /2 of 2 +0 of 2/);
  assert.match(await there.run(`keyring remove -key=${key.reveal()} -type=server`), /^0\n/);
  const listed = await here.run('operator gossip keyring list');
  assert.ok(listed.includes(next) && !listed.includes(key.reveal()));
  assert.match(
    await here.run(`operator keyring -remove=${next}`),
    /^1\n.*removing the primary key is not allowed/s,
  );
  assert.match(await here.run('operator gossip keyring rotate'), /^1\n.*has the old key.*pass -yes/s);
  assert.match(await here.run('operator gossip keyring rotate -yes'), /^0\n/);
  assert.match(await here.run('server force-leave nobody'), /^1\n.*No node found with name "nobody"/s);
  // This server has the same region and key, but separate state.
  const again = await machine(t, 'd', 'global');
  const refusal = await other.run(`server join 127.0.0.1:${again.gossipPort}`);
  assert.match(refusal, /^1\n.*belongs to another cluster that also calls itself region "global"/s);
  // A connection that is not gossip is closed immediately and does no harm.
  const socket = connect(here.gossipPort, '127.0.0.1', () => socket.write('GET / HTTP/1.1\r\n\r\n'));
  socket.on('error', () => {}).resume();
  await new Promise((resolve) => socket.once('close', resolve));
  assert.match(await here.run('server members'), /b\.eu .* alive /);
});

test('a server advertises the cluster ID of the restored snapshot', async (t) => {
  const saved = await machine(t, 'a', 'global');
  const fresh = await machine(t, 'b', 'global');
  const api = ({ agent }: Machine): string => `http://127.0.0.1:${agent.httpAddresses[0]?.port}/v1`;
  const cluster = async (of: Machine): Promise<string> => {
    const answer = await fetch(`${api(of)}/agent/members`);
    const { Members } = (await answer.json()) as { Members: { Tags: { cluster?: string } }[] };
    return Members[0]?.Tags.cluster ?? '';
  };
  const id = await cluster(saved);
  assert.notEqual(await cluster(fresh), id);
  const body = await (await fetch(`${api(saved)}/operator/snapshot`)).arrayBuffer();
  const restored = await fetch(`${api(fresh)}/operator/snapshot`, { method: 'PUT', body });
  assert.equal(restored.status, 200, await restored.text());
  while ((await cluster(fresh)) !== id) await systemClock.sleep(20);
});
