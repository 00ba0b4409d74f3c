// SPDX-License-Identifier: MPL-2.0
// Classifies the errors that etcd returns.

import { GrpcError, grpcStatus } from '#grpc';

/** Whether an etcd error is transient, so that another member or a later retry may succeed. */
export function isTransientEtcdError({ grpc, message }: GrpcError): boolean {
  // A learner that is catching up. etcd 3.4 reports "unavailable", and 3.6 another code.
  if (message.includes('not supported for learner')) return true;
  if (grpc === grpcStatus.resourceExhausted) return message.includes('too many requests');
  return grpc === grpcStatus.unavailable || grpc === grpcStatus.deadlineExceeded;
}

/** Whether etcd rejected a change of members because an earlier one has not settled. */
export const isSettling = (error: unknown): boolean =>
  error instanceof GrpcError && /unhealthy cluster|learner/.test(error.message);

/** Whether an etcd call failed because its revision has been compacted. */
export const isCompacted = (error: unknown): boolean =>
  error instanceof GrpcError && error.grpc === grpcStatus.outOfRange;

/** Whether an etcd call failed because a message exceeded our size limit or etcd's. */
export const isTooLong = (error: unknown): boolean =>
  error instanceof GrpcError &&
  error.grpc === grpcStatus.resourceExhausted &&
  /response is too large|larger than max/.test(error.message);

/** Whether etcd rejected a write because its database has reached its quota. */
export const isOutOfSpace = (error: unknown): boolean =>
  error instanceof GrpcError &&
  error.grpc === grpcStatus.resourceExhausted &&
  error.message.includes('space');
