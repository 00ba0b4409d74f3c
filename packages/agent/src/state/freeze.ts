// SPDX-License-Identifier: MPL-2.0
// Freezes rows to catch code that mutates what it reads. Enabled in tests, and disabled in production for speed.

/** Freezes a value and all it holds; stops at what is frozen already. */
export function deepFreeze<T>(value: T): T {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value;
  Object.freeze(value);
  for (const item of Object.values(value)) deepFreeze(item);
  return value;
}
