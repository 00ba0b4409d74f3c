// SPDX-License-Identifier: MPL-2.0
// Restores a snapshot of one region into a new region with different servers and clients.

import assert from 'node:assert/strict';
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { eventually } from '../../../stage/program.ts';
import { Cluster } from '../../stage/cluster.ts';
import { allRegisters, readRegister, writeRegister } from '../../stage/registers.ts';
import { Truth } from '../../stage/truth.ts';

/** Timeout for replacing the allocations of lost clients, in milliseconds. */
const replacedMs = 90_000;

/**
 * Saves the state of `old`, and restores it on three new servers. Every register must keep its value, every server must
 * accept writes, and the jobs must run on the new client. Returns the milliseconds from the start of the restore to the
 * first write, and until the last task runs.
 */
export async function restoreFresh(
  old: Cluster,
  running: Readonly<Record<string, number>>,
): Promise<{ readonly registers: number; readonly writableMs: number; readonly runningMs: number }> {
  const file = join(old.directory, 'backup.snap');
  const saved = await registers(old);
  await old.server.ok(`operator snapshot save ${file}`);
  const fresh = await Cluster.start(1, old.servers.length);
  try {
    // The sealing key is stored separately, and is not in the snapshot.
    const sealingKey = readFileSync(old.server.sealingKeyFile, 'utf8').trimEnd();
    for (const { sealingKeyFile } of fresh.servers) appendFileSync(sealingKeyFile, `\n${sealingKey}\n`);
    const sinceMs = performance.now();
    await fresh.server.ok(`operator snapshot restore ${file}`);
    await eventually('a write is answered', replacedMs, async () => {
      await writeRegister(fresh.api, 'after', 'new');
      return true;
    });
    const writableMs = performance.now() - sinceMs;
    for (const [i, api] of fresh.apis.entries())
      await eventually(`server ${i + 1} writes`, replacedMs, async () => {
        await writeRegister(api, `after-${i}`, 'new');
        return true;
      });
    const restored = (await registers(fresh)).filter(([name]) => !name.startsWith('after'));
    assert.deepEqual(restored, saved, 'registers are what they were');
    await new Truth(fresh).settled(running, replacedMs);
    const runningMs = performance.now() - sinceMs;
    await restartEach(fresh);
    return { registers: saved.length, writableMs, runningMs };
  } catch (error) {
    for (const { name, output } of fresh.hosts)
      console.error(`\nfresh ${name}:\n${output.split('\n').slice(-60).join('\n')}`);
    throw error;
  } finally {
    await fresh.close();
  }
}

/**
 * Longer than a departed server stays in the state, plus the interval at which the leader checks for one. In
 * milliseconds.
 */
const placeMs = 45_000;

/**
 * Restarts each server in turn. The restored state has another cluster's name, and the servers must still recognize
 * each other throughout.
 */
async function restartEach(cluster: Cluster): Promise<void> {
  for (const [i, server] of cluster.servers.entries()) {
    await server.stopAgent();
    await server.start();
    await eventually(`server ${i + 1} writes again`, replacedMs, async () => {
      await writeRegister(cluster.apis[i] ?? cluster.api, `restarted-${i}`, 'yes');
      return true;
    });
    if (i === 0) await setTimeout(placeMs);
    const members = await cluster.server.ok('server members');
    assert.equal(members.match(/ alive /g)?.length, cluster.servers.length, members);
    const peers = await cluster.server.ok('operator raft list-peers');
    assert.equal(peers.match(/ (leader|follower) /g)?.length, cluster.servers.length, peers);
  }
}

async function registers({ api }: Cluster): Promise<readonly (readonly [string, string])[]> {
  const found: (readonly [string, string])[] = [];
  for (const name of await allRegisters(api)) found.push([name, await readRegister(api, name)]);
  return found;
}
