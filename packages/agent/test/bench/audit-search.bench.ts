// SPDX-License-Identifier: MPL-2.0
// Searches a million audit events, which three servers wrote over a year, as a server does for a request: the last hour,
// the whole log for one secret and for one person, and all events. It then verifies all of it. The files are in the
// page cache. Targets: under 0.3 s for the last hour and under 10 s for the whole log, in bounded memory.
//   npm run bench -- audit-search

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type Decision,
  EvidenceLog,
  type SearchCriteria,
  ServerEvidence,
  searchEvidence,
  verifyStore,
} from '#audit';
import { Conditions, dayMs, hourMs, nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import { VirtualClock } from '#testing';
import { recordFigure } from './figures.ts';

const events = 1_000_000;
/** Each write ends with a signature, so small batches make the files as large as those of real servers. */
const eventsPerWrite = 2;

function decision(at: number): Decision {
  const isSecret = at % 4 === 0;
  return {
    call: {
      entry: 'http',
      weight: 'write',
      kind: isSecret ? 'secret' : 'change',
      operation: isSecret ? 'variable.get' : 'job.register',
      capability: 'namespace:submit-job',
      object: isSecret ? `app-${at % 5_000}/key` : `app-${at % 500}`,
      namespace: 'production',
      detail: `index ${at}`,
      verb: 'PUT',
      endpoint: '/v1/jobs',
      caller: {
        accessorId: systemRandom.uuid(),
        name: `user-${at % 50}`,
        policies: ['deploy'],
        address: '192.0.2.17',
      },
    },
    outcome: { status: 200, rights: ['submit-job on namespace "production"'] },
  };
}

const base = mkdtempSync(join(tmpdir(), 'serai-bench-'));
const clock = new VirtualClock();
const tools = {
  clock,
  random: systemRandom,
  log: nullLogger,
  metrics: nullMetrics,
  conditions: new Conditions(clock),
};
const settings = { directory: join(base, 'audit'), retentionMs: 400 * dayMs, retentionBytes: 2 ** 40 };
const logOf = (agent: string): EvidenceLog =>
  new EvidenceLog(
    {
      ...settings,
      agent,
      serverId: agent,
      keyDirectory: join(base, agent),
      enforced: true,
      hasRunBefore: false,
    },
    tools,
  );

async function fill(): Promise<void> {
  const servers = ['m1', 'm2', 'm3'].map((name) => new ServerEvidence(name, { ...tools, log: logOf(name) }));
  for (const server of servers) await server.start();
  for (let at = 0; at < events; at++) {
    const server = servers[Math.floor(at / eventsPerWrite) % servers.length];
    clock.set(Math.floor((365 * dayMs) / events));
    const written = server?.write(decision(at), at % eventsPerWrite === eventsPerWrite - 1);
    if (written) await written;
    if (at % 100_000 === 0) console.error(`writing: ${at} of ${events} events`);
  }
  for (const server of servers) await server.stop();
}

async function timed(what: string, work: () => Promise<number>): Promise<void> {
  globalThis.gc?.();
  const before = process.memoryUsage.rss();
  let peak = before;
  const sampler = systemClock.every(20, () => {
    peak = Math.max(peak, process.memoryUsage.rss());
  });
  const startMs = systemClock.monotonicMs();
  const count = await work();
  const value = systemClock.monotonicMs() - startMs;
  sampler.cancel();
  console.log(
    `${what}: ${count} events in ${value.toFixed(0)} ms, with ${((peak - before) / 2 ** 20).toFixed(0)} MiB more memory`,
  );
  recordFigure({ topic: 'search', what, unit: 'ms', value });
}

try {
  await fill();
  const { store } = logOf('m1');
  const search = async (criteria: SearchCriteria): Promise<number> => {
    await store.scan();
    let count = 0;
    let token = '';
    do {
      const page = await searchEvidence(store, criteria, {
        size: 5_000,
        isForward: true,
        token,
        clock: systemClock,
      });
      count += page.events.length;
      token = page.nextToken;
    } while (token !== '');
    return count;
  };
  await timed('Search the last hour', () => search({ sinceMs: clock.nowMs() - hourMs }));
  await timed('Search the year for one secret', () => search({ kinds: ['secret'], object: 'app-4000/key' }));
  await timed('Search the year for one person', () => search({ user: 'user-17' }));
  await timed('Read every event', () => search({}));
  await timed('Verify the log', async () => (await verifyStore(store, new AbortController().signal)).events);
  console.log(
    `${store.segments.length} files, ${(store.segments.reduce((sum, { size }) => sum + size, 0) / 2 ** 20).toFixed(0)} MiB`,
  );
} finally {
  rmSync(base, { recursive: true, force: true });
}
