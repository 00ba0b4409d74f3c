// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { systemClock } from '#base';
import { AgentStatusFile, dataDirLayout, readLocalAgent } from '#bootstrap';
import { FakeTerminal } from '#testing';
import { dispatch } from '../run.ts';

/** An empty data directory. With -systemd, "serai up" starts nothing. */
async function machine(t: TestContext) {
  const dataDir = await mkdtemp(join(tmpdir(), 'serai-flags-'));
  t.after(() => rm(dataDir, { recursive: true }));
  const up = async (flags: string): Promise<string> => {
    const ui = new FakeTerminal();
    const code = await dispatch(['up', '-systemd', `-data-dir=${dataDir}`, ...flags.split(' ')], {
      ui,
      env: { HOME: dataDir },
      cwd: dataDir,
      clock: systemClock,
      signal: t.signal,
      readInput: async () => '',
      readBytes: async () => new Uint8Array(0),
      stdinIsPiped: false,
    });
    return `${code} ${ui.err}`;
  };
  return { up, layout: dataDirLayout(dataDir) };
}

test('up can be repeated with the flags of its first start', async (t) => {
  for (const flags of [
    '-bind=127.0.0.1 -http-port=14646 -rpc-port=14647 -serf-port=14648 -ui-port=14649 -new-config',
    '-bind=0.0.0.0 -name=one -region=eu -datacenter=two -node-pool=edge -network-interface=lo -ingress -raw-exec',
    '-bind= -name= -node-pool=default -ingress=false -no-client=false -raw-exec=false',
    '-no-client -node-pool=edge -raw-exec',
  ]) {
    const { up } = await machine(t);
    assert.match(await up(flags), /^0 /, flags);
    assert.match(await up(flags), /^0 /, flags);
  }
});

test("up refuses a flag that contradicts the agent's file, and changes nothing", async (t) => {
  const { up, layout } = await machine(t);
  await up('-bind=0.0.0.0 -http-port=14646');
  const before = readFileSync(layout.configFile, 'utf8');
  const flags =
    '-bind=127.0.0.1 -http-port=1 -rpc-port=1 -serf-port=1 -ui-port=1 -name=other -region=eu -datacenter=two -node-pool=edge -network-interface=lo -ingress -no-client';
  for (const flag of flags.split(' '))
    assert.match(
      await up(`${flag} -raw-exec=false`),
      RegExp(`^1 .*hcl contradicts ${flag.split('=')[0]}\\.`),
    );
  assert.equal(readFileSync(layout.configFile, 'utf8'), before);

  assert.match(await up('-raw-exec=false'), /^0 /);
  assert.match(await up('-raw-exec'), /^1 .*contradicts -raw-exec/);
});

test('up refuses a flag that is in the file, but not yet in the running agent', async (t) => {
  const { up, layout } = await machine(t);
  await up('-datacenter=one');
  await new AgentStatusFile(layout.dataDir, undefined, assert.ifError).started(
    readLocalAgent(layout, {}).config,
  );
  writeFileSync(layout.configFile, readFileSync(layout.configFile, 'utf8').replace('"one"', '"two"'));
  assert.match(await up('-datacenter=two'), /^1 .*the running agent contradicts -datacenter/);
});
