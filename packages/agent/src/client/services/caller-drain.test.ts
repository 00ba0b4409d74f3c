// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, Network_AwaitDrained, NetworkResource } from '@serai/api';
import { AppError, nullLogger } from '#base';
import { mockAlloc, mockJob, mockTaskGroup, VirtualClock } from '#testing';
import { awaitCallerDrain } from './caller-drain.ts';

interface Case {
  readonly Mode?: string;
  readonly reply?: { readonly IsLast?: boolean; readonly Confirmed?: boolean };
  readonly silentMs?: number;
  /** When the last connection ends. */
  readonly openMs: number;
}

/** Returns how long the stop of an allocation is held, in virtual milliseconds. */
async function heldMs({ Mode = 'cluster', reply, openMs, silentMs = 0 }: Case): Promise<number> {
  const clock = new VirtualClock();
  const startMs = clock.monotonicMs();
  const Job = mockJob({ TaskGroups: [mockTaskGroup({ Networks: [make(NetworkResource, { Mode })] })] });
  const alloc = mockAlloc({ Job, DesiredStatus: 'stop' });
  const call = async () => {
    if (!reply || clock.monotonicMs() - startMs < silentMs)
      throw new AppError('unavailable', 'no server responds');
    return make(Network_AwaitDrained.reply, reply);
  };
  const countConnections = async () => Number(clock.monotonicMs() - startMs < openMs);
  const held = awaitCallerDrain(
    { alloc, services: [], region: 'global', secretId: '', signal: new AbortController().signal },
    { rpc: { call } as never, clock, log: nullLogger, countConnections },
  ).then(() => clock.monotonicMs() - startMs);
  await clock.advance(60_000);
  return held;
}

const confirmed = { Confirmed: true };
const cases: readonly (readonly [string, Case, number])[] = [
  ['stops at once without connections', { reply: confirmed, openMs: 0 }, 0],
  ['waits for a request in flight', { reply: confirmed, openMs: 1_000 }, 1_000],
  ['does not wait forever for a connection pool', { reply: confirmed, openMs: 1e9 }, 5_000],
  ['gives its callers time if no server confirms', { openMs: 0 }, 17_000],
  ['asks again after a leader change', { reply: confirmed, silentMs: 6_000, openMs: 0 }, 6_000],
  ['does not lengthen the outage if it is the last', { reply: { IsLast: true }, openMs: 1e9 }, 0],
  ['is not held without a name', { Mode: 'bridge', reply: confirmed, openMs: 1e9 }, 0],
];
for (const [name, input, expectedMs] of cases)
  test(`a stopping instance ${name}`, async () => assert.equal(await heldMs(input), expectedMs));
