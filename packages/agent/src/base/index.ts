// SPDX-License-Identifier: MPL-2.0
// Utilities that every module may use: clock, randomness, errors, logging, metrics and lifecycle. Must not know about
// Nomad's objects.

export * from './async/backoff.ts';
export { Notifier } from './async/notifier.ts';
export * from './clock.ts';
export * from './errors.ts';
export * from './fs/atomic-write.ts';
export * from './fs/make-directory.ts';
export * from './fs/mounts.ts';
export * from './lifecycle.ts';
export * from './load/own-bytes.ts';
export * from './load/regex-size.ts';
export * from './load/semaphore.ts';
export * from './load/slices.ts';
export * from './load/turn-budget.ts';
export * from './log.ts';
export * from './metrics.ts';
export * from './msgpack/index.ts';
export * from './net/http-body.ts';
export * from './net/http-client.ts';
export * from './net/ip.ts';
export * from './program/program-files.ts';
export * from './random.ts';
export * from './rate-limiter.ts';
export * from './safe-dir/index.ts';
export * from './secret.ts';
export * from './settled-clock.ts';
export * from './shortage.ts';
export * from './snappy.ts';
export * from './steadiness.ts';
export * from './tar/index.ts';
export * from './tasks.ts';
export * from './text/byte-size.ts';
export * from './text/glob.ts';
export * from './text/shell-word.ts';
export * from './text/suggestion.ts';
export * from './text/user-text.ts';
