// SPDX-License-Identifier: MPL-2.0
// gRPC status codes and errors.

import { AppError, type ErrorCode } from '#base';

/** gRPC status codes. */
export const grpcStatus = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  unavailable: 14,
  unauthenticated: 16,
} as const;

const codes: Readonly<Record<number, ErrorCode>> = {
  [grpcStatus.canceled]: 'canceled',
  [grpcStatus.notFound]: 'not-found',
  [grpcStatus.alreadyExists]: 'conflict',
  [grpcStatus.permissionDenied]: 'denied',
  [grpcStatus.unauthenticated]: 'denied',
  [grpcStatus.resourceExhausted]: 'unavailable',
  [grpcStatus.failedPrecondition]: 'conflict',
  [grpcStatus.aborted]: 'conflict',
  [grpcStatus.outOfRange]: 'conflict',
  [grpcStatus.unimplemented]: 'unsupported',
  [grpcStatus.deadlineExceeded]: 'unavailable',
  [grpcStatus.unavailable]: 'unavailable',
};

/** A failed gRPC call. `grpc` is its status code. */
export class GrpcError extends AppError {
  readonly grpc: number;
  /** True if the server sent this status, false if the client derived it from a failure. */
  readonly fromServer: boolean;

  constructor(
    grpc: number,
    message: string,
    options: { readonly cause?: unknown; readonly fromServer?: boolean } = {},
  ) {
    super(codes[grpc] ?? 'internal', message, options);
    this.grpc = grpc;
    this.fromServer = options.fromServer ?? false;
  }
}
