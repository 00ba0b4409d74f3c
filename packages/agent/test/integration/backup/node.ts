// SPDX-License-Identifier: MPL-2.0
// A node's backup service on real directories, with a stand-in for Docker's volumes and for the leader's stream.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { TestContext } from 'node:test';
import { BackupFrame, BackupOrder, make, OrderedVolume } from '@serai/api';
import { type Clock, nullLogger, systemClock, systemRandom } from '#base';
import type { RpcStream } from '#rpc';
import { NodeBackups } from '../../../src/client/backup/node-backups.ts';
import { VolumeGate } from '../../../src/client/volumes/volume-gate.ts';

type Dependencies = ConstructorParameters<typeof NodeBackups>[1];

/** `/tmp` may be a tmpfs. */
const disk = '/var/tmp';
const isTracked = /ext|xfs|btrfs/.test(execFileSync('df', ['-T', disk], { encoding: 'utf8' }));
/** Why the tests can't run here, if so. */
export const skip = !(process.getuid?.() === 0 && isTracked) && 'needs root, and ext4, XFS or Btrfs';

/** Waits until what was written so far no longer counts as a write in flight. */
export const settle = (): Promise<void> => systemClock.sleep(5_100);

/** Returns a node whose Docker volume `db` is at `path`, once that exists. */
export function testNode(
  t: TestContext,
  { runners = () => [], clock = systemClock }: { runners?: Dependencies['runners']; clock?: Clock } = {},
) {
  const root = fs.mkdtempSync(join(disk, 'serai-node-'));
  t.after(() => fs.rmSync(root, { recursive: true, force: true }));
  const path = join(root, 'db');
  const volumes = {
    find: async () => (fs.existsSync(path) ? path : undefined),
    root: async () => join(root, 'docker'),
    create: async () => fs.mkdirSync(path, { recursive: true }),
    isMounted: async () => false,
    remove: async () => fs.rmSync(path, { recursive: true }),
  };
  const drivers = { get: () => ({ volumes }) };
  const deps = { clock, random: systemRandom, log: nullLogger, gate: new VolumeGate(), drivers, runners };
  const open = () =>
    new NodeBackups(
      { stateDir: root, allocDir: root, hostVolumesDir: root },
      deps as unknown as Dependencies,
    );
  let backups = open();
  const restart = async (): Promise<void> => {
    backups = open();
    await backups.start();
  };
  /** Carries out an order. A failure's `outcome` is its reason, or else its message. */
  const run = async (
    fields: Partial<BackupOrder>,
    input: Iterable<BackupFrame> | AsyncIterable<BackupFrame> = [],
    gone = t.signal,
  ) => {
    const frames: BackupFrame[] = [];
    const stream = {
      send: async (frame: BackupFrame) => void frames.push(frame),
      frames: () => Readable.from(input),
    };
    const Volumes = [
      make(OrderedVolume, { Kind: 'docker', Name: 'db', Repository: 'repository', Password: 'key' }),
    ];
    const order = make(BackupOrder, { Volumes, StageID: '0000aaaa', ...fields });
    const error = await backups.run(order, stream as unknown as RpcStream, gone).then(() => '', String);
    const result = frames.at(-1)?.Results?.[0];
    const relayed = [
      ...frames.filter(({ Payload }) => Payload?.length),
      make(BackupFrame, { Signal: 'end' }),
    ];
    return { frames, relayed, result, error, outcome: frames.at(-1)?.Reason || error || result?.Stage };
  };
  const sh = (script: string): string =>
    execFileSync('sh', ['-ec', `mkdir -p db; cd db; ${script}`], { cwd: root, encoding: 'latin1' });
  return { root, path, run, restart, sh, stop: () => backups.stop() };
}

/** Maps a file into another process, and returns a function that writes its first byte through that mapping. */
export function mapFile(t: TestContext, file: string): (letter: string) => Promise<void> {
  fs.writeFileSync(file, '-');
  const script = `import mmap, os, sys
page = mmap.mmap(os.open(sys.argv[1], os.O_RDWR), 1)
while letter := os.read(0, 1):
    page[0:1] = letter
    os.write(1, letter)`;
  const child = spawn('python3', ['-c', script, file]);
  t.after(() => child.stdin.end());
  return async (letter) => {
    child.stdin.write(letter);
    await once(child.stdout, 'data');
  };
}

/** Returns the bytes that a process and the children that it has waited for have read, from a disk or not. */
export const bytesReadBy = (procDirectory: string): number =>
  Number(/^rchar: (\d+)/m.exec(fs.readFileSync(join(procDirectory, 'io'), 'utf8'))?.[1]);
