// SPDX-License-Identifier: MPL-2.0
// `npm run conformance catalog [-- --only traefik,vault]`: runs real Consul clients against Serai, each with a time limit.
// Clients that can't be installed are skipped and listed at the end.

import { after, test } from 'node:test';
import { parseArgs } from 'node:util';
import { consulTemplate } from './parts/consul-template.ts';
import { goClient } from './parts/go-client.ts';
import { haproxy } from './parts/haproxy.ts';
import { openTofu } from './parts/opentofu.ts';
import { LeftOut, type Part } from './parts/part.ts';
import { patroni } from './parts/patroni.ts';
import { prometheus } from './parts/prometheus.ts';
import { traefik } from './parts/traefik.ts';
import { vault } from './parts/vault.ts';

const parts: readonly Part[] = [
  traefik,
  prometheus,
  vault,
  openTofu,
  patroni,
  consulTemplate,
  haproxy,
  goClient,
];

const { values } = parseArgs({ options: { only: { type: 'string' } } });
const wanted = values.only?.split(',') ?? parts.map(({ id }) => id);
const unknown = wanted.filter((id) => !parts.some((part) => part.id === id));
if (unknown.length > 0)
  throw new Error(`--only ${unknown.join()}: there is ${parts.map(({ id }) => id).join(', ')}`);

const lines: string[] = [];

/**
 * Runs `work` within the part's time limit. On timeout, it aborts the signal and rejects without waiting for `work` to
 * stop.
 */
async function withinLimit({ limitMs }: Part, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
  const late = new AbortController();
  const { promise, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(() => {
    const error = new Error(`not done within ${limitMs / 60_000} minutes`);
    late.abort(error);
    reject(error);
  }, limitMs);
  try {
    await Promise.race([work(late.signal), promise]);
  } finally {
    clearTimeout(timer);
  }
}

for (const part of parts)
  test(part.name, async (t) => {
    const startMs = performance.now();
    const end = (outcome: string, why = ''): void => {
      const seconds = Math.round((performance.now() - startMs) / 1_000);
      lines.push(`${outcome.padEnd(8)}  ${part.name} (${seconds} s)${why === '' ? '' : `: ${why}`}`);
    };
    const tell = (line: string): void => console.log(`${part.id}: ${line}`);
    try {
      if (!wanted.includes(part.id)) throw new LeftOut('not asked for');
      await withinLimit(part, (signal) => part.run({ t, signal, tell }));
      end('passed');
    } catch (error) {
      const [why = ''] = (error instanceof Error ? error.message : String(error)).split('\n');
      end(error instanceof LeftOut ? 'left out' : 'failed', why);
      if (!(error instanceof LeftOut)) throw error;
      t.skip(why);
    }
  });

after(() => console.log(`\nPrograms for Consul, against the catalog:\n${lines.join('\n')}\n`));
