// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';
import { AppError, MsgpackEncodeError } from '#base';
import {
  connectionError,
  connectionFailure,
  type ErrorReason,
  fromWireText,
  hasReason,
  toWireText,
} from './wire-error.ts';

test('a status code is encoded at the start of the error string', () => {
  assert.equal(toWireText(new AppError('not-found', 'job not found')), 'RPC Error:: 404,job not found');
  assert.equal(toWireText(new AppError('denied', 'Permission denied')), 'RPC Error:: 403,Permission denied');
});

test('status 500 is sent as a plain string, as Nomad agents send and match it', () => {
  assert.equal(toWireText(new AppError('unavailable', 'No cluster leader')), 'No cluster leader');
  assert.equal(toWireText(new AppError('internal', 'disk full')), 'disk full');
});

test('an encoded error round-trips with its code, status and message', () => {
  for (const code of ['invalid', 'unauthenticated', 'denied', 'not-found', 'conflict', 'limit'] as const) {
    const error = new AppError(code, 'a, b: c');
    const back = fromWireText(toWireText(error), { hop: true });
    assert.deepEqual([back.code, back.status, back.message], [code, error.status, 'a, b: c']);
  }
});

test('a temporary failure stays temporary across hops, and keeps HTTP status 500', () => {
  const hop = (error: AppError): AppError => fromWireText(toWireText(error), { hop: true });
  const back = hop(hop(new AppError('unavailable', 'the volume is being released')));
  assert.deepEqual(
    [back.code, back.status, back.message],
    ['unavailable', 500, 'the volume is being released'],
  );
  assert.equal(toWireText(connectionError('lost', 'EOF')), 'rpc error: EOF');
});

test('plain errors get the RPC hop prefix, and coded errors do not', () => {
  assert.equal(fromWireText('disk full', { hop: true }).message, 'rpc error: disk full');
  assert.equal(fromWireText('disk full').message, 'disk full');
  assert.equal(fromWireText('RPC Error:: 400,bad name', { hop: true }).message, 'bad name');
});

test('a status code in the middle of a string is ignored', () => {
  const back = fromWireText('rpc error: RPC Error:: 404,x');
  assert.deepEqual([back.code, back.status], ['internal', 500]);
});

test('plain error strings from Nomad servers keep their meaning', () => {
  const codeOf = (text: string): string => fromWireText(text).code;
  assert.equal(codeOf('rpc error: No cluster leader'), 'unavailable');
  assert.equal(codeOf('No path to region'), 'unavailable');
  assert.equal(codeOf('No path to node'), 'not-found');
  assert.equal(codeOf('rpc error: Permission denied'), 'denied');
  assert.equal(codeOf("rpc: can't find method Status.Nope"), 'unsupported');
  assert.equal(codeOf('Unknown rpc method: "X"'), 'unsupported');
  assert.equal(codeOf('Permission denied by policy'), 'internal');
});

test('connection errors indicate whether the call may have been received', () => {
  assert.equal(connectionFailure(connectionError('dial', 'refused')), 'dial');
  assert.equal(connectionFailure(connectionError('lost', 'EOF')), 'lost');
  assert.equal(connectionFailure(new AppError('unavailable', 'No cluster leader')), undefined);
  assert.equal(connectionFailure(new Error('EOF')), undefined);
});

test('a reason survives forwarding and is not confused with a similar one', () => {
  const rows: [AppError, ErrorReason][] = [
    [new AppError('unavailable', 'No cluster leader'), 'no-leader'],
    [new AppError('not-found', 'node not found', { status: 500 }), 'node-not-found'],
    [new AppError('not-found', 'service registration not found'), 'service-not-found'],
    [new AppError('internal', 'service registration not found'), 'service-not-found'],
    [new AppError('denied', 'ACL token not found'), 'token-not-found'],
    [new AppError('denied', 'token does not exist: ACL not found'), 'consul-acl-not-found'],
  ];
  const hop = (error: AppError): AppError => fromWireText(toWireText(error), { hop: true });
  for (const [error, expected] of rows)
    for (const seen of [error, hop(hop(error))])
      for (const [, reason] of rows)
        assert.equal(hasReason(seen, reason), reason === expected, `${seen.message}: ${reason}`);
});

test("an error has the reason of its code, and that of Nomad's text", () => {
  const error = fromWireText('Permission denied: the join token is not valid', {
    reason: 'ingress-node-excluded',
  });
  assert.equal(hasReason(error, 'ingress-node-excluded'), true);
  assert.equal(hasReason(error, 'join-token-invalid'), false);
  assert.equal(hasReason(error, 'permission-denied'), true);
});

test("a later release's reason code is dropped", () => {
  assert.equal(fromWireText('failed', { reason: 'not-invented-yet' }).reasonCode, undefined);
});

test('an encoding failure has a reason code', () => {
  assert.equal(hasReason(new MsgpackEncodeError('any text'), 'unencodable'), true);
});
