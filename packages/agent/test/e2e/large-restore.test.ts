// SPDX-License-Identifier: MPL-2.0
// Restores a large snapshot into three servers on a busy machine. RESTORE_ALLOCS sets the number of allocations.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createReadStream, createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { type TestContext, test } from 'node:test';
import { nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import { MemoryEngine } from '#engine';
import { readArchive, StateStore, upsertJob, WriteLoop, writeArchive } from '#state';
import { mockAlloc, mockJob, mockNode, mockTaskGroup, skipUnlessNightly } from '#testing';
import { withoutEtcd } from '../fixtures/engine/test-etcd.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { Stage, type TestAgent } from './stage/stage.ts';
import { threeServers } from './stage/three-servers.ts';

const allocs = Number(process.env['RESTORE_ALLOCS'] ?? 56_000);
const allocsPerJob = 1_000;
const allocsPerNode = 200;
const jobs = Array.from({ length: Math.ceil(allocs / allocsPerJob) }, (_, at) => ({
  id: `job-${at}`,
  count: Math.min(allocsPerJob, allocs - at * allocsPerJob),
}));

/** Writes a copy of a snapshot file, with the jobs and their allocations added. */
async function enlarge(from: string, to: string): Promise<void> {
  const engine = new MemoryEngine();
  const store = new StateStore({}, { clock: systemClock });
  const writes = new WriteLoop(
    {},
    { engine, store, clock: systemClock, log: nullLogger, metrics: nullMetrics },
  );
  await writes.start();
  await readArchive({ engine, store, writes }, createReadStream(from));
  const nodes = Array.from({ length: Math.ceil(allocs / allocsPerNode) }, () => mockNode());
  await Promise.all(nodes.map((node) => writes.write('node', (tx) => tx.put('nodes', node))));
  for (const { id, count } of jobs) {
    const given = mockJob({ ID: id, TaskGroups: [mockTaskGroup({ Count: count })] });
    const { result: Job } = await writes.write('job', (tx) => upsertJob(tx, { job: given }));
    const EvalID = systemRandom.uuid();
    const rows = Array.from({ length: count }, (_, index) =>
      mockAlloc({
        Job,
        EvalID,
        index,
        NodeID: nodes[index % nodes.length]?.ID ?? '',
        ClientStatus: 'running',
      }),
    );
    await Promise.all(rows.map((row) => writes.write('alloc', (tx) => tx.put('allocs', row))));
  }
  await pipeline((await writeArchive({ engine })).body, createWriteStream(to));
  await writes.stop();
  await engine.close();
}

/** Keeps one core busy until the test ends or its process dies. */
function loadOneCore(t: TestContext): void {
  const loop = `while (process.ppid === ${process.pid}) for (let i = 0; i < 1e7; i++);`;
  const child = spawn(process.execPath, ['-e', loop], { stdio: 'ignore' });
  child.unref();
  t.after(() => void child.kill('SIGKILL'));
}

async function get<T>({ address }: TestAgent, path: string): Promise<T> {
  const response = await fetch(`http://${address}:4646${path}`);
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return JSON.parse(text) as T;
}

test('a large snapshot restores through a follower into three servers on a busy machine', {
  skip: skipUnlessNightly() || withoutEtcd,
}, async (t) => {
  const stage = new Stage(t);
  const servers = await threeServers(stage);
  const follower = await eventually('three voters and a leader', waitTimeoutMs, async () => {
    const [first] = servers;
    if (!first || (await get<string[]>(first, '/v1/status/peers')).length < 3) return undefined;
    const leader = await get<string>(first, '/v1/status/leader');
    return leader === '' ? undefined : servers.find(({ address }) => !leader.startsWith(`${address}:`));
  });
  await follower.ok('operator snapshot save small.snap');
  await enlarge(join(stage.directory, 'small.snap'), join(stage.directory, 'large.snap'));

  loadOneCore(t);
  loadOneCore(t);
  const restore = await follower.serai('operator snapshot restore large.snap', {
    timeoutMs: 5 * waitTimeoutMs,
  });
  const logs = servers.map(({ running }) => running.stdout + running.stderr).join('\n');
  assert.equal(restore.code, 0, `${restore.stderr}\n${logs}`);
  if (restore.stderr !== '') t.diagnostic(restore.stderr);

  for (const server of servers)
    for (const { id, count } of jobs)
      await eventually(`${server.address} has the allocations of ${id}`, waitTimeoutMs, async () => {
        assert.equal((await get<unknown[]>(server, `/v1/job/${id}/allocations?stale`)).length, count);
        return true;
      });
  await follower.ok('namespace apply after-restore');
  for (const server of servers) assert.match(await server.ok('namespace list'), /after-restore/);
});
