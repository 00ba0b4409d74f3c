// SPDX-License-Identifier: MPL-2.0
// Disk faults: full disks, failing flushes and lost disks.

import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../../stage/program.ts';
import { type Fault, lead, writableMs } from './fault.ts';

export const diskFaults: readonly Fault[] = [
  {
    name: 'full',
    what: "leader's disk full, with room again after 20 s",
    part: 0.1,
    prepare: async ({ cluster }) => {
      const server = cluster.servers.find(({ disk }) => disk !== undefined);
      if (server) await lead(server, cluster);
    },
    run: async ({ leader }) => {
      leader.disk?.fill();
      return async () => {
        await sleep(20_000);
        leader.disk?.free();
      };
    },
  },
  {
    name: 'flush',
    what: "fsync below the leader's etcd fails (EIO), and works again after 20 s",
    part: 0.1,
    run: async ({ leader }) => {
      await leader.flushes?.begin(leader.machine);
      return async () => {
        await sleep(20_000);
        // The log must name the disk as the cause.
        await eventually('the server says what is wrong with its disk', writableMs, () =>
          /input\/output error/.test(leader.output) ? true : undefined,
        );
        leader.flushes?.end();
      };
    },
  },
  {
    name: 'lost',
    what: 'a server that lost its disk is switched on again, and starts anew as a member',
    part: 0.1,
    run: async ({ cluster, leader }) => {
      const server = cluster.servers.find((each) => each !== leader && !each.disk) ?? leader;
      await server.powerOff();
      server.loseData();
      return () => server.start();
    },
  },
];
