// SPDX-License-Identifier: MPL-2.0
// Leader and network faults.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Fault } from './fault.ts';

export const leaderFaults: readonly Fault[] = [
  {
    name: 'kill',
    what: 'leader killed (SIGKILL)',
    part: 1,
    run: async ({ leader }) => {
      await leader.killAgent();
      return () => leader.start();
    },
  },
  {
    name: 'etcd',
    what: "leader's etcd killed again and again for 10 s, while its agent runs on",
    part: 0.1,
    run: async ({ leader }) => {
      const untilMs = performance.now() + 10_000;
      leader.killEtcd();
      return async () => {
        for (; performance.now() < untilMs; await sleep(200)) leader.killEtcd();
      };
    },
  },
  {
    name: 'off',
    what: "leader's machine switched off, its etcd with it",
    part: 0.2,
    run: async ({ leader }) => {
      // Cut the network first: a killed process closes its connections, but a machine that loses power does not.
      leader.cut();
      await leader.powerOff();
      return () => leader.start();
    },
  },
  {
    name: 'cut',
    what: 'leader cut off from the network',
    part: 0.2,
    run: async ({ leader }) => {
      leader.cut();
      return () => leader.heal();
    },
  },
  {
    name: 'freeze',
    what: 'leader and its etcd frozen for 30 s (SIGSTOP), then woken',
    part: 0.1,
    run: async ({ leader }) => {
      leader.signalAll('STOP');
      const sinceMs = performance.now();
      return async () => {
        await sleep(30_000 - (performance.now() - sinceMs));
        leader.signalAll('CONT');
      };
    },
  },
  {
    name: 'one-way',
    what: 'what the leader sends to one other server is lost',
    part: 0.1,
    run: async ({ leader, cluster: { servers } }) => {
      const other = servers.find((each) => each !== leader);
      const heal = other ? leader.loseTowards(other) : () => {};
      await sleep(5_000);
      return heal;
    },
  },
  {
    name: 'all',
    what: 'all servers switched off at once, and on again',
    part: 0.1,
    run: async ({ cluster: { servers } }) => {
      await Promise.all(servers.map((server) => server.powerOff()));
      await Promise.all(servers.map((server) => server.start()));
      return () => {};
    },
  },
];
