// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrpcError, grpcStatus } from '#grpc';
import { isOutOfSpace, isTooLong, isTransientEtcdError } from './etcd-errors.ts';

test('a request to a member that is still catching up is retried, whichever version it runs', () => {
  // The first code is returned by etcd 3.4 and 3.5, and the second by 3.6 and 3.7.
  for (const code of [grpcStatus.unavailable, grpcStatus.failedPrecondition]) {
    assert.ok(isTransientEtcdError(new GrpcError(code, 'etcdserver: rpc not supported for learner')));
  }
  assert.ok(
    !isTransientEtcdError(new GrpcError(grpcStatus.failedPrecondition, 'etcdserver: lease already exists')),
  );
});

test('an out-of-space error is distinguished from a busy etcd and from an oversized response', () => {
  const exhausted = (message: string): GrpcError => new GrpcError(grpcStatus.resourceExhausted, message);
  const full = exhausted('etcdserver: mvcc: database space exceeded');
  assert.ok(isOutOfSpace(full) && !isTooLong(full) && !isTransientEtcdError(full));
  assert.ok(isTransientEtcdError(exhausted('etcdserver: too many requests')));
  const long = exhausted('grpc: trying to send message larger than max (3000000000 vs. 2147483647)');
  assert.ok(isTooLong(long) && !isOutOfSpace(long) && !isTransientEtcdError(long));
});
