// SPDX-License-Identifier: MPL-2.0
// Wakes 10,000 blocking queries on /v1/jobs, each on its own connection, by registering one job. Measures the time from
// sending that request until the last query has its response. HTTP, the server and the embedded engine run in this
// process, and the waiting clients in another.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Job_Register, make } from '@serai/api';
import { noAuditor } from '#audit';
import { nullLogger, nullMetrics, systemClock } from '#base';
import { EmbeddedEngine } from '#engine';
import { HttpServer, nomadApi, openAuthenticator } from '#http';
import { FakeAgentInfo, memoryServer, mockJob } from '#testing';

const waiters = 10_000;

interface Woken {
  readonly firstMs: number;
  readonly medianMs: number;
  readonly lastMs: number;
  readonly bytes: number;
}

async function wake(jobs: number): Promise<Woken> {
  const directory = await mkdtemp(`${process.env['SERAI_BENCH_DIR'] ?? process.cwd()}/.bench-wake-`);
  const engine = new EmbeddedEngine({ directory: `${directory}/state` }, { log: nullLogger });
  const server = memoryServer({ dependencies: { engine } });
  await server.start();
  const rpc = server.localCaller();
  for (let i = 0; i < jobs; i++) {
    const Job = mockJob({ ID: `service-${i}`, Name: `service-${i}` });
    await rpc.call(Job_Register, make(Job_Register.request, { Region: 'global', Job }));
  }
  const http = new HttpServer(
    { addresses: [{ host: '127.0.0.1', port: 0 }], region: 'global', maxConnectionsPerClient: 0 },
    nomadApi,
    {
      rpc,
      agent: new FakeAgentInfo(),
      parseJob: () => ({}),
      clock: systemClock,
      log: nullLogger,
      metrics: nullMetrics,
      authenticator: openAuthenticator,
      auditor: noAuditor,
    },
  );
  await http.start();
  const port = String(http.addresses()[0]?.port ?? 0);
  const { store } = server.context;
  const job = JSON.stringify({ Job: mockJob({ ID: 'last', Name: 'last' }) });
  const child = fork(fileURLToPath(new URL('./http/waiters.ts', import.meta.url)), [
    port,
    String(waiters),
    job,
  ]);
  try {
    await once(child, 'message');
    // Wait for the evaluations of the jobs above to finish, because their writes would wake the blocking queries.
    for (let index = -1; index !== store.index; await sleep(500)) index = store.index;
    child.send({ index: String(store.snapshot().tableIndex('jobs', 'jobSummaries')) });
    while (store.watchers < waiters) await sleep(50);
    child.send('go');
    const [woken] = (await once(child, 'message')) as [Woken];
    return woken;
  } finally {
    child.kill();
    await http.stop();
    await rpc.stop();
    await server.stop();
    await rm(directory, { recursive: true, force: true, maxRetries: 10 });
  }
}

for (const jobs of [1, 100]) {
  const { firstMs, medianMs, lastMs, bytes } = await wake(jobs);
  console.log(
    `${waiters} waiters, ${jobs} jobs listed: first ${Math.round(firstMs)} ms, median ${Math.round(medianMs)} ms, all ${Math.round(lastMs)} ms (${Math.round(bytes / 1e6)} MB)`,
  );
}
