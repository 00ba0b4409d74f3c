// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Event } from './event.ts';
import { EncodedFrames, maxEncodedBytes, maxFrameEvents, maxFrameLength } from './event-frames.ts';

function event(key: string, payload: () => object = () => ({ ID: key })): Event {
  return {
    topic: 'Job',
    type: 'JobRegistered',
    key,
    namespace: 'default',
    filterKeys: null,
    payload: () => ({ Job: payload() }),
  };
}

const parsed = (frames: Iterable<Uint8Array>): unknown[] =>
  [...frames].map((frame) => JSON.parse(Buffer.from(frame).toString()));

test('a frame has the index and the events', () => {
  const frames = new EncodedFrames();
  assert.deepEqual(parsed(frames.of({ index: 3, events: [event('a')] }, 'x')), [
    {
      Index: 3,
      Events: [
        {
          Topic: 'Job',
          Type: 'JobRegistered',
          Key: 'a',
          Namespace: 'default',
          FilterKeys: null,
          Index: 3,
          Payload: { Job: { ID: 'a' } },
        },
      ],
    },
  ]);
});

test('evaluations of one job are sent in separate frames', () => {
  const events = ['a', 'a', 'b'].map((job) => ({ ...event('e'), topic: 'Evaluation', filterKeys: [job] }));
  assert.equal([...new EncodedFrames().of({ index: 3, events }, 'x')].length, 2);
});

test('a large commit is split into several frames with the same index', () => {
  const events = Array.from({ length: 2 * maxFrameEvents + 1 }, (_, i) => event(`k${i}`));
  const frames = parsed(new EncodedFrames().of({ index: 8, events }, 'x')) as {
    Index: number;
    Events: { Key: string }[];
  }[];
  assert.deepEqual(
    frames.map(({ Index, Events }) => [Index, Events.length]),
    [
      [8, maxFrameEvents],
      [8, maxFrameEvents],
      [8, 1],
    ],
  );
  assert.deepEqual(
    frames.flatMap(({ Events }) => Events.map(({ Key }) => Key)),
    events.map(({ key }) => key),
  );
});

test('large events are sent in frames of their own', () => {
  const large = 'x'.repeat(maxFrameLength);
  const events = [event('a'), event('b', () => ({ large })), event('c', () => ({ large })), event('d')];
  const frames = parsed(new EncodedFrames().of({ index: 8, events }, 'x')) as { Events: { Key: string }[] }[];
  assert.deepEqual(
    frames.map(({ Events }) => Events.map(({ Key }) => Key)),
    [['a', 'b'], ['c'], ['d']],
  );
});

test('the same frame is encoded once for each filter', () => {
  const frames = new EncodedFrames();
  let encoded = 0;
  const events = [event('a', () => ({ encoded: ++encoded }))];
  for (const signature of ['x', 'x', 'y', 'x']) [...frames.of({ index: 1, events }, signature)];
  assert.equal(encoded, 2);
  [...frames.of({ index: 2, events }, 'x')];
  assert.equal(encoded, 3);
  frames.clear();
  [...frames.of({ index: 2, events }, 'x')];
  assert.equal(encoded, 4);
});

test('the frame cache is bounded, and a frame above the limit is still sent', () => {
  const frames = new EncodedFrames();
  let encoded = 0;
  const large = 'x'.repeat(maxEncodedBytes / 4);
  const events = [event('a', () => ({ large, encoded: ++encoded }))];
  for (let index = 1; index <= 6; index++) [...frames.of({ index, events }, 'x')];
  [...frames.of({ index: 6, events }, 'x')];
  assert.equal(encoded, 6, 'the newest is kept');
  [...frames.of({ index: 1, events }, 'x')];
  assert.equal(encoded, 7, 'the oldest is not');
  const huge = [event('b', () => ({ text: 'x'.repeat(maxEncodedBytes) }))];
  assert.equal([...frames.of({ index: 9, events: huge }, 'x')].length, 1);
});

test('each cached frame has its own buffer of exactly its size', () => {
  const frames = new EncodedFrames();
  const kept = Array.from({ length: 100 }, (_, index) => [
    ...frames.of({ index, events: [event('a')] }, 'x'),
  ]);
  for (const [frame] of kept) assert.equal(frame?.buffer.byteLength, frame?.length);
});
