// SPDX-License-Identifier: MPL-2.0
// Runs the fetcher in the test's process, and builds archives for it.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { type Header, pack } from 'tar-stream';
import { systemClock } from '#base';
import { fetchArtifact } from '../../../src/artifact/fetch/fetch.ts';
import type { FetchReport, FetchRequest } from '../../../src/artifact/protocol.ts';
import { makeFolder } from './site.ts';

export const mib = 1024 * 1024;

/** Fetches a source and returns the directory with the result. */
export async function get(
  t: TestContext,
  source: string,
  order: Partial<FetchRequest> = {},
): Promise<string> {
  const folder = makeFolder(t);
  const reports: FetchReport[] = [];
  await fetchArtifact(
    {
      source,
      options: {},
      headers: {},
      mode: 'any',
      fileName: order.mode === 'file' ? 'wanted' : '',
      insecure: false,
      knownHosts: '',
      limits: { downloadBytes: mib, unpackedBytes: mib, files: 20 },
      ...order,
    },
    folder,
    { clock: systemClock, report: (report) => reports.push(report), privateDir: join(folder, 'private') },
  );
  return join(folder, 'content');
}

export const names = (folder: string): string[] =>
  readdirSync(folder, { recursive: true }).map(String).sort();

export type Item = readonly [Partial<Header>, string | Buffer];

export async function tar(...items: readonly Item[]): Promise<Buffer> {
  const archive = pack();
  for (const [header, data] of items) archive.entry(header as Header, data as Buffer);
  archive.finalize();
  const pieces: Buffer[] = [];
  for await (const piece of archive) pieces.push(piece as Buffer);
  return Buffer.concat(pieces);
}
