// SPDX-License-Identifier: MPL-2.0
// The placement rate with three etcd members, as a share of the rate with the embedded store. Both run a tenth of the
// million-container challenge.

import { clientsApart } from './c2m/clients.ts';
import { Meter } from './c2m/meter.ts';
import { BenchServer } from './c2m/server.ts';
import { scaleOf } from './c2m/world.ts';
import { recordFigure } from './figures.ts';

const scale = scaleOf(0.1);
const total = scale.jobs * scale.perJob;

async function allocationsPerSecond(etcd: boolean): Promise<number> {
  await using server = await BenchServer.start({ etcd });
  const clients = await clientsApart(scale.nodes, server.rpcAddress, () => {});
  try {
    const startMs = performance.now();
    await Promise.all([new Meter(server).until(total), server.submitJobs(scale)]);
    const rate = (1_000 * total) / (performance.now() - startMs);
    const cpu = `CPU time: server ${server.cpuSeconds} s, clients ${clients.cpuSeconds().toFixed(1)} s`;
    console.log(`${etcd ? 'etcd' : 'embedded'}: ${Math.round(rate)} allocations/s; ${cpu}`);
    return rate;
  } finally {
    await clients.stop();
  }
}

const value = (100 * (await allocationsPerSecond(true))) / (await allocationsPerSecond(false));
recordFigure({ what: 'Rate with three etcd members, of the embedded rate', value, unit: '%', atLeast: 45 });
