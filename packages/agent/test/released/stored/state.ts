// SPDX-License-Identifier: MPL-2.0
// The server state in each release's archives, for tests that need neither root nor an agent.

import { execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { nullLogger } from '#base';
import { EmbeddedEngine, encodeRowStream, MemoryEngine, type Row } from '#engine';

const released = join(import.meta.dirname, '..');

/** The archives with an embedded engine's state, such as `0.4.0/running.tar.gz`. `etcd.tar.gz` repeats its neighbor. */
export const archives: readonly string[] = globSync('*/*.tar.gz', { cwd: released })
  .filter((path) => !path.endsWith('/etcd.tar.gz'))
  .sort();

export const archivePath = (archive: string): string => join(released, archive);

export interface StoredState {
  /** The rows as the release wrote them. */
  readonly rows: readonly Row[];
  /** Has those rows. `store.load(await engine.open())` decodes them. */
  readonly engine: MemoryEngine;
  /** The content of the server's `sealing.key`. */
  readonly sealingKey: string;
}

/** Copies the state of an archive's server into memory. */
export async function storedState(archive: string): Promise<StoredState> {
  const directory = mkdtempSync(join(tmpdir(), 'serai-stored-'));
  try {
    const members = [
      '--wildcards',
      '*/server/state/*',
      '*/server/pki/sealing.key',
      '--transform=s,.*/server/,,',
    ];
    execFileSync('tar', ['xzf', archivePath(archive), '--no-same-owner', '-C', directory, ...members]);
    const stored = new EmbeddedEngine({ directory: join(directory, 'state') }, { log: nullLogger });
    try {
      const engine = new MemoryEngine();
      await engine.restore(Readable.from(encodeRowStream(await stored.open())));
      const rows: Row[] = [];
      for await (const row of (await engine.open()).rows) rows.push(row);
      return { rows, engine, sealingKey: readFileSync(join(directory, 'pki/sealing.key'), 'utf8') };
    } finally {
      await stored.close();
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
