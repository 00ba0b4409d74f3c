// SPDX-License-Identifier: MPL-2.0
// Validates the paths, contents and locks of variables.

import type { Variable, VariableLock } from '@serai/api';
import { ErrorList, quote } from './error-list.ts';

/** Maximum total size in bytes of one variable's keys and values. Larger variables are rejected. */
export const maxVariableBytes = 64 * 1024;
/** Minimum TTL of a variable lock in milliseconds. A slow network would lose shorter ones. */
export const minLockTtlMs = 10_000;
/** Maximum TTL and maximum delay of a variable lock, in milliseconds. Higher values are rejected. */
export const maxLockTtlMs = 86_400_000;
/** Default TTL and default delay of a variable lock, in milliseconds. */
export const defaultLockTtlMs = 15_000;

const pathPattern = /^[a-zA-Z0-9-_~/]{1,128}$/;

/**
 * Returns why a variable path is invalid, or undefined if it is valid. Below `nomad/`, only the paths of jobs and job
 * templates are allowed.
 */
export function variablePathError(path: string): string | undefined {
  if (path === '') return 'variable requires path';
  if (!pathPattern.test(path)) {
    return `invalid path ${quote(path)}: use 1 to 128 letters, digits, "-", "_", "~" and "/"`;
  }
  const [top, second, third, ...more] = path.split('/');
  if (top !== 'nomad' || second === 'jobs') return undefined;
  if (second === 'job-templates') {
    return third && more.length === 0
      ? undefined
      : `invalid path ${quote(path)}: a template of a job is at nomad/job-templates/<name>`;
  }
  return `invalid path ${quote(path)}: "nomad" is reserved; below it use nomad/jobs/… or nomad/job-templates/<name>`;
}

/** Validates a variable and returns the error messages. `mayBeEmpty` allows one without items, for use as a lock. */
export function validateVariable(
  variable: Variable,
  options: { readonly mayBeEmpty?: boolean } = {},
): readonly string[] {
  const errors = new ErrorList();
  const wrongPath = variablePathError(variable.Path);
  errors.addIf(wrongPath !== undefined, wrongPath ?? '');
  errors.addIf(variable.Namespace === '*', 'a variable must be in one namespace, not "*"');
  const items = Object.entries(variable.Items ?? {});
  errors.addIf(items.length === 0 && !options.mayBeEmpty, 'empty variables are invalid');
  errors.addIf(
    items.some(([key]) => key === ''),
    'the key of an item is empty',
  );
  const bytes = items.reduce((sum, [key, value]) => sum + utf8Length(key) + utf8Length(value), 0);
  errors.addIf(
    bytes > maxVariableBytes,
    `variables are limited to 64KiB in total size, this one has ${bytes} bytes`,
  );
  return errors.messages;
}

const utf8Length = (text: string): number => Buffer.byteLength(text);

/** Returns a variable lock's TTL and delay in nanoseconds, with defaults applied. */
export function lockTimes({ TTL, LockDelay }: Pick<VariableLock, 'TTL' | 'LockDelay'>): {
  readonly TTL: number;
  readonly LockDelay: number;
} {
  return { TTL: TTL || defaultLockTtlMs * 1e6, LockDelay: LockDelay || defaultLockTtlMs * 1e6 };
}

/** Validates a variable lock's TTL and lock delay, and returns the errors. */
export function validateLock(lock: Pick<VariableLock, 'TTL' | 'LockDelay'>): readonly string[] {
  const { TTL, LockDelay } = lockTimes(lock);
  const errors = new ErrorList();
  errors.addIf(
    TTL < minLockTtlMs * 1e6 || TTL > maxLockTtlMs * 1e6,
    'the TTL of a lock must be between 10 seconds and 24 hours',
  );
  errors.addIf(
    LockDelay < 0 || LockDelay > maxLockTtlMs * 1e6,
    'the delay of a lock must be between 0 and 24 hours',
  );
  return errors.messages;
}
