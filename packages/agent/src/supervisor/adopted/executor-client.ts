// SPDX-License-Identifier: MPL-2.0
// Speaks to the process by which Nomad holds a task ("nomad executor"), over gRPC on a socket of this machine. Only the parent of
// a process learns how it ended, and that is the executor.

import { type ClientHttp2Session, connect } from 'node:http2';
import { createConnection } from 'node:net';
import { AppError } from '#base';

const service = '/hashicorp.nomad.plugins.executor.proto.Executor';
/** Maximum size in bytes of a reply from an adopted Nomad executor, typically about 30. The excess is dropped. */
const maxReplyBytes = 64 * 1024;
/** Kind of a field in protobuf. */
const wire = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const;

export class ExecutorClient {
  readonly #session: ClientHttp2Session;

  constructor(socket: string) {
    this.#session = connect('http://localhost', { createConnection: () => createConnection(socket) });
    // each call tells of it
    this.#session.on('error', () => {});
  }

  /** How the process ended, as wait4() gives it. Resolves when it has. */
  async wait(): Promise<number> {
    const process = fieldsOf(await this.#call('Wait')).get(1);
    const fields = fieldsOf(process instanceof Buffer ? process : Buffer.alloc(0));
    const number = (field: number): number => Number(fields.get(field) ?? 0);
    const signal = number(3);
    return signal > 0 ? signal & 0x7f : (number(2) & 0xff) << 8;
  }

  /** Ends all that is left of the task. */
  async shutdown(): Promise<void> {
    await this.#call('Shutdown');
  }

  close(): void {
    this.#session.destroy();
  }

  /** All requests are empty. */
  #call(method: string): Promise<Buffer> {
    const { promise, resolve, reject } = Promise.withResolvers<Buffer>();
    const fail = (why: string): void =>
      reject(new AppError('unavailable', `Nomad's executor does not answer: ${why}`));
    const stream = this.#session.request({
      ':method': 'POST',
      ':path': `${service}/${method}`,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    const parts: Buffer[] = [];
    let size = 0;
    stream.on('data', (data: Buffer) => {
      size += data.length;
      if (size <= maxReplyBytes) parts.push(data);
    });
    stream.on('trailers', (trailers) => {
      if (trailers['grpc-status'] !== '0') fail(String(trailers['grpc-message'] ?? 'it refuses'));
    });
    stream.on('error', (error) => fail(error.message));
    stream.on('close', () => {
      const reply = Buffer.concat(parts);
      if (reply.length < 5) return fail('it has gone');
      resolve(reply.subarray(5, 5 + reply.readUInt32BE(1)));
    });
    stream.end(Buffer.alloc(5));
    return promise;
  }
}

/** A message of protobuf: the last value of each field. */
function fieldsOf(message: Buffer): ReadonlyMap<number, Buffer | bigint> {
  const fields = new Map<number, Buffer | bigint>();
  let at = 0;
  const varint = (): bigint => {
    let value = 0n;
    for (let shift = 0n; at < message.length; shift += 7n) {
      const byte = message[at++] ?? 0;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) break;
    }
    return value;
  };
  while (at < message.length) {
    const key = Number(varint());
    const field = key >>> 3;
    const kind = key & 7;
    if (kind === wire.varint) fields.set(field, varint());
    else if (kind === wire.bytes) {
      const length = Number(varint());
      fields.set(field, message.subarray(at, at + length));
      at += length;
    } else if (kind === wire.fixed64) at += 8;
    else if (kind === wire.fixed32) at += 4;
    else break;
  }
  return fields;
}
