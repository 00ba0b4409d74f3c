// SPDX-License-Identifier: MPL-2.0
// Where a variable may be and what it may hold.

import type { Variable, VariableLock } from '@serai/api';
import { ErrorList, quote } from './error-list.ts';

/** Maximum total size in bytes of one variable's keys and values. Larger variables are rejected. */
export const maxVariableBytes = 64 * 1024;
/** A lock holds at least this long without a renewal, in milliseconds: shorter ones are lost by a slow network. */
export const minLockTtlMs = 10_000;
/** Maximum TTL and maximum delay of a variable lock, in milliseconds. Higher values are rejected. */
export const maxLockTtlMs = 86_400_000;
/** Time that a lock holds, and its delay, where nothing is said. Milliseconds. */
export const defaultLockTtlMs = 15_000;

const pathPattern = /^[a-zA-Z0-9-_~/]{1,128}$/;

/** undefined: it may be there. Below `nomad/` only jobs and templates of jobs have variables. */
export function wrongVariablePath(path: string): string | undefined {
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

/** `mayBeEmpty`: a variable that is only locked needs no items. */
export function validateVariable(
  variable: Variable,
  options: { readonly mayBeEmpty?: boolean } = {},
): readonly string[] {
  const errors = new ErrorList();
  const wrongPath = wrongVariablePath(variable.Path);
  errors.addIf(wrongPath !== undefined, wrongPath ?? '');
  errors.addIf(variable.Namespace === '*', 'a variable is in one namespace: "*" is none');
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

/** With its defaults. Nanoseconds, as in the lock. */
export function lockTimes({ TTL, LockDelay }: Pick<VariableLock, 'TTL' | 'LockDelay'>): {
  readonly TTL: number;
  readonly LockDelay: number;
} {
  return { TTL: TTL || defaultLockTtlMs * 1e6, LockDelay: LockDelay || defaultLockTtlMs * 1e6 };
}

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
