// SPDX-License-Identifier: MPL-2.0
// Caches the results of a pure function.

/** Memoizes a function. Nothing is evicted, so keep it only as long as one piece of work, such as a response. */
export function memoize<K, V>(make: (key: K) => V): (key: K) => V {
  const known = new Map<K, V>();
  return (key) => {
    let value = known.get(key);
    if (value === undefined) {
      value = make(key);
      known.set(key, value);
    }
    return value;
  };
}
