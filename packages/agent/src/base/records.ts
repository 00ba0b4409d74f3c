// SPDX-License-Identifier: MPL-2.0
// Reads and writes objects whose keys come from input, without touching their prototypes.

/** Whether a JSON value is an object, and not null or an array. */
export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Returns an own property of a record, so that a key such as `constructor` is like any other. */
export function getOwn<T>(record: Readonly<Record<string, T>> | null, key: string): T | undefined {
  return record && Object.hasOwn(record, key) ? record[key] : undefined;
}

/** Sets an own property on `target`, even if the key is `__proto__`, which prevents prototype pollution. */
export function setOwn(target: Record<string, unknown>, key: string, value: unknown): void {
  if (key === '__proto__')
    Object.defineProperty(target, key, { value, enumerable: true, configurable: true, writable: true });
  else target[key] = value;
}
