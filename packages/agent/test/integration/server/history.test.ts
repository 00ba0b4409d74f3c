// SPDX-License-Identifier: MPL-2.0
// Clients read and write registers through all servers while leaders are partitioned and replaced. The history must be
// linearizable. A deliberately broken server group proves that the test detects violations.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { make, Namespace, Namespace_GetNamespace, Namespace_UpsertNamespaces } from '@serai/api';
import { seededRandom, systemClock } from '#base';
import {
  eventually,
  findLinearizabilityViolation,
  type GroupServer,
  type RegisterOperation,
  ServerGroup,
  SharedEngines,
} from '#testing';

/** Minimum number of responses for a meaningful history. */
const enough = 200;
const registers = ['r1', 'r2', 'r3'];
const clients = 4;
/** Delay until a commit reaches the followers. */
const lagMs = 5;
/** Call timeout in milliseconds. A call without a response has an unknown outcome. */
const callMs = 500;

interface Plan {
  readonly seed: number;
  readonly faults: number;
  readonly pauseMs: number;
}

/** Runs the workload and returns the history of each register. */
async function play(
  group: ServerGroup,
  { seed, faults, pauseMs }: Plan,
): Promise<Map<string, RegisterOperation[]>> {
  const histories = new Map<string, RegisterOperation[]>(registers.map((name) => [name, []]));
  const over = new AbortController();
  const work = Array.from({ length: clients }, async (_, client) => {
    const random = seededRandom(`${seed}/${client}`);
    for (let i = 0; !over.signal.aborted; i++) {
      const register = registers[random.int(registers.length)] ?? '';
      const server = group.servers[random.int(group.servers.length)];
      if (!server) continue;
      const isWrite = random.float() < 0.5;
      const value = `${client}-${i}`;
      const startMs = systemClock.monotonicMs();
      const done = (found: string, endMs: number): void => {
        const operation = {
          kind: isWrite ? 'write' : 'read',
          value: found,
          startMs,
          endMs,
          by: server.name,
        } as const;
        histories.get(register)?.push(operation);
      };
      try {
        const found = isWrite ? await put(server, register, value) : await get(server, register);
        done(found, systemClock.monotonicMs());
      } catch {
        done(value, Infinity);
      }
      await systemClock.sleep(random.int(4));
    }
  });
  for (let i = 0; i < faults; i++) {
    const leader = await group.leader();
    leader.engine.cut({ unaware: i % 2 === 0 });
    await systemClock.sleep(pauseMs);
    leader.engine.heal();
    await systemClock.sleep(pauseMs);
  }
  const answered = (): number =>
    [...histories.values()].flat().filter(({ endMs }) => endMs !== Infinity).length;
  await eventually(() => answered() >= enough, 'there is enough to look at');
  over.abort();
  await Promise.all(work);
  return histories;
}

async function put(server: GroupServer, name: string, value: string): Promise<string> {
  const Namespaces = [make(Namespace, { Name: name, Description: value })];
  const args = make(Namespace_UpsertNamespaces.request, { Region: 'global', Namespaces });
  await server.rpc.call(Namespace_UpsertNamespaces, args, { timeoutMs: callMs });
  return value;
}

async function get(server: GroupServer, name: string): Promise<string> {
  const args = make(Namespace_GetNamespace.request, { Region: 'global', Name: name });
  const reply = await server.rpc.call(Namespace_GetNamespace, args, { timeoutMs: callMs });
  return reply.Namespace?.Description ?? '';
}

async function threeServers(t: TestContext, engines: SharedEngines): Promise<ServerGroup> {
  const group = new ServerGroup({ engines });
  t.after(() => group[Symbol.asyncDispose]());
  for (let i = 0; i < 3; i++) await group.add();
  return group;
}

const violations = (histories: Map<string, RegisterOperation[]>): unknown[] =>
  [...histories.values()].flatMap((history) => findLinearizabilityViolation(history) ?? []);

test('reads and writes through three servers are linearizable across leader changes', async (t) => {
  const group = await threeServers(t, new SharedEngines({ lagMs }));
  const histories = await play(group, { seed: 1, faults: 6, pauseMs: 250 });
  assert.deepEqual(violations(histories), []);
});

test('the history checker detects stale reads in a deliberately broken region', async (t) => {
  // Followers wrongly assume that they are up to date.
  const group = await threeServers(t, new SharedEngines({ lagMs, lies: true }));
  for (let seed = 1; seed <= 10; seed++) {
    if (violations(await play(group, { seed, faults: 2, pauseMs: 250 })).length > 0) return;
  }
  assert.fail('stale reads went unnoticed');
});
