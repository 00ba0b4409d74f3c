// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { ProtoWriter, protoFields } from '#grpc';
import { decodeTtl, encodeId, encodeLease } from './cluster.ts';
import { decodeRange, encodeTransaction, prefixEnd } from './kv.ts';

test('fields round-trip, including in nested messages', () => {
  fc.assert(
    fc.property(
      fc.bigInt(1n, 2n ** 64n - 1n),
      fc.uint8Array({ maxLength: 400 }),
      fc.string(),
      (id, bytes, text) => {
        const writer = new ProtoWriter();
        writer.number(1, 300);
        writer.number(2, 0);
        writer.bytes(3, bytes);
        writer.message(9, () => {
          writer.number(1, id);
          writer.bytes(2, text);
        });
        const [number, raw, inner] = [...protoFields(writer.finish())];
        assert.deepEqual([number?.number, number?.value], [1, 300n]);
        assert.deepEqual([raw?.number, Buffer.from(bytes)], [3, raw?.bytes]);
        const [first, second] = [...protoFields(inner?.bytes ?? Buffer.alloc(0))];
        assert.deepEqual(
          [first?.value, second?.bytes.toString('utf8')],
          [id, Buffer.from(text).toString('utf8')],
        );
      },
    ),
  );
});

test('messages are encoded as protoc encodes them', () => {
  assert.equal(encodeId(150).toString('hex'), '089601');
  assert.equal(encodeLease({ ttlSeconds: 5, id: 1n }).toString('hex'), '08051001');
  const transaction = encodeTransaction({
    guards: [{ key: 'h', value: 'greater', than: '1/' }],
    operations: [{ put: 'a', value: 'b' }, { delete: 'c' }],
  });
  assert.equal(
    transaction.toString('hex'),
    ['0a0b080110031a01683a02312f', '12081206', '0a0161', '120162', '12051a030a0163'].join(''),
  );
});

test('negative numbers are decoded as etcd encodes them', () => {
  // An expired or revoked lease has a TTL of -1.
  const writer = new ProtoWriter();
  writer.number(3, -1);
  assert.equal(decodeTtl(writer.finish()), -1);
});

test('invalid protobuf is an error and is never read out of bounds', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      try {
        decodeRange(Buffer.from(bytes));
      } catch (error) {
        assert.equal((error as { code?: string }).code, 'internal');
      }
    }),
  );
});

test('a prefix range ends before the next sibling key', () => {
  assert.equal(prefixEnd('a/'), 'a0');
});

test('a length does not wrap at 2^32', () => {
  assert.equal(protoFields(Buffer.from('0a818080800061', 'hex'))[0]?.bytes.toString(), 'a');
  assert.throws(() => protoFields(Buffer.from('0a818080801061', 'hex')), /not valid protobuf/);
});
