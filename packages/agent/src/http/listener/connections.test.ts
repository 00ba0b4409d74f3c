// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { nullMetrics } from '#base';
import { Connections } from './connections.ts';

class FakeSocket extends EventEmitter {
  destroyed = false;
  answer = '';
  readonly remoteAddress: string;
  constructor(remoteAddress = '10.0.0.1') {
    super();
    this.remoteAddress = remoteAddress;
  }
  end(text: string, done: () => void): void {
    this.answer = text;
    done();
  }
  destroy(): void {
    this.destroyed = true;
    this.emit('close');
  }
  destroySoon(): void {
    this.destroy();
  }
  get real(): Socket {
    return this as unknown as Socket;
  }
}

const dependencies = { metrics: nullMetrics };

test('connections are counted per address, and closing one frees its slot', () => {
  const connections = new Connections(1, dependencies);
  const first = new FakeSocket();
  assert.equal(connections.admit(first.real), true);
  assert.equal(connections.admit(new FakeSocket('10.0.0.2').real), true);
  const second = new FakeSocket();
  assert.equal(connections.admit(second.real), false);
  assert.match(second.answer, /^HTTP\/1\.1 429 Too Many Requests\r\n/);
  assert.equal(second.destroyed, true);
  first.destroy();
  assert.equal(connections.admit(new FakeSocket().real), true);
});

test('0 means no limit', () => {
  const connections = new Connections(0, dependencies);
  for (let i = 0; i < 1_000; i++) assert.equal(connections.admit(new FakeSocket().real), true);
});

test('closing ends idle connections immediately and busy ones after their response', () => {
  const connections = new Connections(0, dependencies);
  const idle = new FakeSocket();
  const busy = new FakeSocket();
  for (const socket of [idle, busy]) {
    connections.admit(socket.real);
    connections.open(socket.real, socket.real);
  }
  connections.begin(busy.real);
  connections.begin(busy.real);
  connections.end(busy.real);
  connections.close();
  assert.deepEqual([idle.destroyed, busy.destroyed], [true, false]);
  connections.end(busy.real);
  assert.equal(busy.destroyed, true);
});

test('closing ends a connection that is still handshaking, but not the socket under a busy TLS connection', () => {
  const connections = new Connections(0, dependencies);
  const waiting = new FakeSocket();
  const raw = new FakeSocket();
  const encrypted = new FakeSocket();
  connections.admit(waiting.real);
  connections.admit(raw.real);
  connections.open(encrypted.real, raw.real);
  connections.begin(encrypted.real);
  connections.close();
  assert.deepEqual([waiting.destroyed, raw.destroyed, encrypted.destroyed], [true, false, false]);
  connections.end(encrypted.real);
  assert.equal(encrypted.destroyed, true);
});

test('a retired connection closes immediately when idle, and after its response when busy', () => {
  const connections = new Connections(0, dependencies);
  const idle = new FakeSocket();
  const busy = new FakeSocket();
  const other = new FakeSocket();
  for (const socket of [idle, busy, other]) {
    connections.admit(socket.real);
    connections.open(socket.real, socket.real);
  }
  connections.begin(busy.real);
  connections.begin(other.real);
  connections.retire(idle.real, { first: false });
  connections.retire(busy.real, { first: true });
  assert.deepEqual([idle.destroyed, busy.destroyed], [true, false]);
  connections.end(busy.real);
  connections.end(other.real);
  assert.deepEqual([busy.destroyed, other.destroyed], [true, false]);
});

test('a newly opened connection that is retired serves only its first request', () => {
  const connections = new Connections(0, dependencies);
  const socket = new FakeSocket();
  connections.admit(socket.real);
  connections.open(socket.real, socket.real);
  connections.retire(socket.real, { first: true });
  assert.equal(socket.destroyed, false);
  connections.begin(socket.real);
  connections.end(socket.real);
  assert.equal(socket.destroyed, true);
});
