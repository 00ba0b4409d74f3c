// SPDX-License-Identifier: MPL-2.0
// Fills an empty data directory with a backup of the cluster state, so that a server can start from it.

import { createReadStream, existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { decode, type Node } from '@serai/api';
import { evidenceDirectory, markUnrecorded } from '#audit';
import {
  imagesDirectory,
  RecoveryManifest,
  type Restic,
  type ResticProgress,
  recoveryFiles,
  recoverySealingKey,
  repositoryAt,
  type Snapshot,
} from '#backup';
import {
  AppError,
  type Clock,
  type Logger,
  type Metrics,
  must,
  type Random,
  SafeDir,
  syncDirectory,
  syncTree,
} from '#base';
import { encodeRowStream, openEngine } from '#engine';
import { KeyRing, type RootKey, sealingKeyFile, staticSealingKeys, unpackRootKey } from '#secrets';
import { adoptRecoveredState, restoreWarnings, rootKeyPurpose, stampNow } from '#server';
import { type RootKeyRow, readArchive, StateStore, stateSourceId, type TableSet } from '#state';
import { loadServerId } from '#storage';

type Recovery = Parameters<typeof adoptRecoveredState>[1];

/** Which backup to restore, and where. */
interface ServerRestore extends Pick<Recovery, 'target' | 'key' | 'epoch' | 'surviving'> {
  /** Its `server` directory must hold no state. */
  readonly dataDir: string;
  /** A directory on the same file system, which is created and deleted again. */
  readonly download: string;
  readonly snapshot: Snapshot;
}

interface RestoreDependencies {
  readonly restic: Pick<Restic, 'restore'>;
  readonly onProgress: ResticProgress;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
}

/** What the new machine's configuration is derived from. */
interface RestoredServer {
  readonly region: string;
  readonly lost: readonly Node[];
  readonly warnings: readonly string[];
}

/** Downloads a backup of the state, and stores it as that of a single server with a new sealing key. */
export async function restoreServer(
  request: ServerRestore,
  deps: RestoreDependencies,
): Promise<RestoredServer> {
  const { snapshot, download } = request;
  const directory = join(request.dataDir, 'server');
  const serverId = await loadServerId(directory, deps.random);
  await rm(download, { recursive: true, force: true });
  await deps.restic.restore(repositoryAt(request, stateSourceId), { id: snapshot.id, into: download }, deps);
  const Bytes = await bytesBelow(download);
  const manifest = decode(
    RecoveryManifest,
    JSON.parse(await readFile(join(download, recoveryFiles.manifest), 'utf8')),
  );
  const region = manifest.Region;
  const { engine } = await openEngine(
    { kind: 'embedded' },
    { region, serverId, directory },
    { ...deps, certificate: () => undefined },
  );
  let keys: Pick<Recovery, 'wrapped' | 'sealer'> | undefined;
  let lost: readonly Node[] = [];
  let warnings: readonly string[] = [];
  try {
    const store = new StateStore({}, deps);
    await store.load(await engine.open());
    const backup = {
      ID: snapshot.id,
      Time: new Date(snapshot.timeMs).toISOString(),
      Bytes,
      Mode: '',
      Pause: 0,
    };
    await readArchive(
      {
        engine,
        store,
        writes: { pauseWhile: (work) => work() },
        accept: async (tables) => {
          keys = await rewrapKeys(tables, { manifest, key: request.key, directory, random: deps.random });
        },
        amend: {
          apply: (tx) => {
            warnings = restoreWarnings(tx);
            lost = adoptRecoveredState(
              tx,
              { ...request, ...must(keys, 'root keys'), backup },
              stampNow(deps),
            );
          },
          encode: (rows) => Readable.from(encodeRowStream(rows)),
        },
      },
      createReadStream(join(download, recoveryFiles.state)),
      { directory: download },
    );
  } finally {
    await engine.close();
  }
  // A backup without an audit log says nothing about any earlier time.
  const hasEvidence = existsSync(join(download, evidenceDirectory));
  await mkdir(join(download, evidenceDirectory), { recursive: true, mode: 0o700 });
  markUnrecorded(join(download, evidenceDirectory), hasEvidence ? snapshot.timeMs : 0);
  for (const name of [imagesDirectory, evidenceDirectory].filter((each) =>
    existsSync(join(download, each)),
  )) {
    await syncTree(new SafeDir(download), name);
    await rename(join(download, name), join(directory, name));
    await syncDirectory(directory);
  }
  await rm(download, { recursive: true, force: true });
  return { region, lost, warnings };
}

async function bytesBelow(directory: string): Promise<number> {
  let bytes = 0;
  for (const entry of await readdir(directory, { recursive: true, withFileTypes: true }))
    if (entry.isFile()) bytes += (await stat(join(entry.parentPath, entry.name))).size;
  return bytes;
}

/** Creates the new server's sealing key, and wraps the backup's root keys with it. */
async function rewrapKeys(
  tables: TableSet,
  of: Pick<Recovery, 'key'> & {
    readonly manifest: RecoveryManifest;
    readonly directory: string;
    readonly random: Random;
  },
): Promise<Pick<Recovery, 'wrapped' | 'sealer'>> {
  const { manifest, directory, random } = of;
  const from = await staticSealingKeys(recoverySealingKey(of.key), random).open({ mayMake: false });
  const { active: to } = await sealingKeyFile(join(directory, 'pki', 'sealing.key'), random).open({
    mayMake: true,
  });
  const rows = [...(tables.rootKeys.rows.values() as Iterable<RootKeyRow>)];
  const wrapped = new Map<string, Readonly<Record<string, string>>>();
  const all: RootKey[] = [];
  for (const { KeyID } of rows) {
    const stored = manifest.RootKeys?.[KeyID];
    if (stored === undefined)
      throw new AppError(
        'invalid',
        `the backup lacks the root key ${KeyID}: choose another one with -backup`,
      );
    const packed = await from.active.unwrap(stored, rootKeyPurpose(KeyID));
    wrapped.set(KeyID, { [to.id]: await to.wrap(packed, rootKeyPurpose(KeyID)) });
    all.push(unpackRootKey(KeyID, packed));
  }
  const activeId = rows.find(({ State }) => State === 'active')?.KeyID;
  const active = must(
    all.find(({ id }) => id === activeId),
    'active root key',
  );
  return { wrapped, sealer: new KeyRing({ active, all }, { random }) };
}
