// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Alloc_GetAlloc, FileSystem_Snapshot, make, Node_GetNode } from '@serai/api';
import { AppError, nullLogger } from '#base';
import { FakeRpc, mockAlloc, mockNode, mockTaskGroup } from '#testing';
import { diskReader } from '../../task/disk-reader.ts';
import type { AllocHookContext } from '../alloc-hook.ts';
import { previousAllocHook } from './previous-alloc.ts';

/** Starts the replacement of a sticky disk on another node, whose first reads fail. Returns what the disk then holds. */
async function inherited(failures: AppError[], Status = 'ready'): Promise<string> {
  const rpc = new FakeRpc();
  rpc.on(Alloc_GetAlloc, () => make(Alloc_GetAlloc.reply, { Alloc: mockAlloc() }));
  rpc.on(Node_GetNode, () => make(Node_GetNode.reply, { Node: mockNode({ Status }) }));
  rpc.onStream(FileSystem_Snapshot, async function* () {
    const failure = failures.shift();
    if (failure) throw failure;
    yield { Error: null, Payload: Buffer.from('files') };
  });
  let disk = '';
  const context = {
    alloc: mockAlloc(),
    group: mockTaskGroup({ EphemeralDisk: { Sticky: true, Migrate: false, SizeMB: 10 } }),
    signal: new AbortController().signal,
    clock: { sleep: () => Promise.resolve() },
    log: nullLogger,
    emit: () => undefined,
    localAllocs: {
      predecessorOf: () => 'previous',
      earlierWriters: () => [],
      earlierContainerUsers: () => [],
      untilPredecessorsExit: () => Promise.resolve(),
      isLocal: () => false,
      readDisk: diskReader({ region: 'global', secretId: () => 'secret' }, { rpc }),
    },
    dir: {
      async unpackDisk(source: AsyncIterable<Uint8Array>) {
        for await (const piece of source) disk += Buffer.from(piece).toString();
      },
      clearDisk: () => Promise.resolve(),
    },
  };
  await previousAllocHook.prerun?.(context as unknown as AllocHookContext);
  return disk;
}

const outOfReach = (): AppError[] =>
  Array.from({ length: 10 }, () => new AppError('not-found', 'No path to node'));

test('a sticky disk follows its allocation to another node without migrate', async () => {
  assert.equal(await inherited([]), 'files');
});

test("a disk's migration outlasts a restart of the old node's agent", async () => {
  assert.equal(await inherited(outOfReach()), 'files');
});

test('a replacement starts empty once the old node is down or has deleted the files', async () => {
  assert.equal(await inherited(outOfReach(), 'down'), '');
  assert.equal(await inherited([new AppError('internal', 'rpc error: unknown allocation ID "a"')]), '');
});
