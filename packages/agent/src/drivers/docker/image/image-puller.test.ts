// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import type { EngineClient } from '../engine/engine-client.ts';
import { ImagePuller } from './image-puller.ts';
import { parseImage } from './image-reference.ts';

const minuteMs = 60_000;

/** Starts an image pull in virtual time. */
function begin(timeoutMs: number) {
  const clock = new VirtualClock();
  const lines = new PassThrough();
  const open: EngineClient['open'] = async (_method, _path, { signal }) => {
    signal?.addEventListener('abort', () => lines.destroy(new Error('aborted')));
    return lines as unknown as Awaited<ReturnType<EngineClient['open']>>;
  };
  const puller = new ImagePuller({ engine: { open } as EngineClient, clock });
  const done = puller.pull({
    image: parseImage('big/image:1'),
    login: undefined,
    timeoutMs,
    stallTimeoutMs: 2 * minuteMs,
    signal: new AbortController().signal,
    report: () => {},
  });
  done.catch(() => {});
  const says = (status: string): void => {
    lines.write(`${JSON.stringify({ id: 'layer', status, progressDetail: { current: 1, total: 2 } })}\n`);
  };
  return { clock, done, says, lines };
}

test('a pull can take up to image_pull_timeout, and no shorter timeout ends it', async () => {
  const { clock, done, says, lines } = begin(20 * minuteMs);
  for (let minute = 0; minute < 15; minute++) {
    says('Downloading');
    await clock.advance(minuteMs);
  }
  lines.end();
  await done;
  const slow = begin(3 * minuteMs);
  for (let minute = 0; minute < 4; minute++) {
    slow.says('Downloading');
    await slow.clock.advance(minuteMs);
  }
  await assert.rejects(slow.done, /took longer than image_pull_timeout, 180 s; 0 of 1 layers/);
});
