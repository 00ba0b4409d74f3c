// SPDX-License-Identifier: MPL-2.0
// Time faults: clock jumps, and certificates that expire while their server is down.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Host } from '../../stage/host.ts';
import type { Fault, Scene } from './fault.ts';

/** The certificate lifetime in the region under test, in seconds. */
export const leafSeconds = 40;
const twoYears = 730 * 86_400;
/** Long enough for heartbeats to fail and for garbage collection to run more than once. In milliseconds. */
const wrongMs = 15_000;

/** Sets the clocks two years ahead, then two years behind, and then back to the correct time. */
async function jump(hosts: readonly Host[]): Promise<() => unknown> {
  for (const seconds of [twoYears, -twoYears]) {
    for (const { clock } of hosts) clock?.set(seconds);
    await sleep(wrongMs);
  }
  for (const { clock } of hosts) clock?.set(0);
  return () => {};
}

export const expiry: readonly Fault[] = [
  {
    name: 'expire',
    what: `leader cut off until its certificate has expired`,
    part: 0.1,
    run: async ({ leader }: Scene) => {
      leader.cut();
      return async () => {
        await sleep((leafSeconds + 5) * 1_000);
        leader.heal();
      };
    },
  },
];

export const clockFaults: readonly Fault[] = [
  {
    name: 'clock',
    what: "leader's clock two years ahead, two years behind, and right again",
    part: 0.1,
    run: ({ leader }) => jump([leader]),
  },
  {
    name: 'clocks',
    what: 'the same with the clocks of all servers and clients',
    part: 0.1,
    run: ({ cluster }) => jump(cluster.hosts),
  },
];
