// SPDX-License-Identifier: MPL-2.0
// Measures the audit log's overhead per request: two hash-chained lines in a file, the first written before the call
// proceeds. Target: less than 50 microseconds of CPU time per request.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type AuditedCall, AuditLog, FileSink } from '#audit';
import { nullLogger, nullMetrics, systemClock, systemRandom } from '#base';

const call: AuditedCall = {
  entry: 'http',
  weight: 'read',
  kind: 'read',
  operation: 'job.get',
  capability: 'namespace:read-job',
  object: 'web',
  namespace: 'production',
  verb: 'GET',
  endpoint: '/v1/job/web',
  caller: {
    accessorId: '5e2cb6f0-5a4e-4c2a-8f7d-1f0c8d6f2b11',
    name: 'deployer',
    policies: ['deploy', 'read'],
    address: '192.0.2.17',
    userAgent: 'Go-http-client/1.1',
  },
};

async function measure(
  name: string,
  weight: AuditedCall['weight'],
  count: number,
  atOnce: number,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'serai-bench-'));
  const path = join(directory, 'audit.log');
  const sink = new FileSink({ path, mode: 0o600, rotateBytes: 0, rotateMs: 0, maxFiles: 0 }, systemClock);
  const log = new AuditLog(
    { directory, agent: 'bench', sinks: [{ sink, enforced: true, path }], filters: [] },
    { clock: systemClock, random: systemRandom, log: nullLogger, metrics: nullMetrics },
  );
  await log.start();
  let left = count;
  const caller = async (): Promise<void> => {
    while (left-- > 0) {
      const record = log.begin({ ...call, weight });
      await record.ready;
      record.end({ status: 200 });
    }
  };
  const before = process.cpuUsage();
  const startMs = systemClock.monotonicMs();
  await Promise.all(Array.from({ length: atOnce }, caller));
  const tookMs = systemClock.monotonicMs() - startMs;
  const { user, system } = process.cpuUsage(before);
  await log.stop();
  rmSync(directory, { recursive: true, maxRetries: 10 });
  const each = ((user + system) / count).toFixed(1);
  const latency = ((tookMs * 1_000 * atOnce) / count).toFixed(0);
  console.log(`${name.padEnd(34)} ${each} us of processor per request, waits ${latency} us`);
}

await measure('warm-up', 'read', 20_000, 64);
await measure('64 at once', 'read', 100_000, 64);
await measure('one at a time', 'read', 10_000, 1);
await measure('64 at once, each on the disk', 'critical', 20_000, 64);
