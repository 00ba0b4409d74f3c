// SPDX-License-Identifier: MPL-2.0
// Overlaps reading from a disk or from etcd with processing what was read.

/**
 * Yields a source's items, requesting each while the consumer processes the previous one. If the consumer stops early,
 * one request is left to finish unobserved, so the source must need no cleanup.
 */
export async function* readAhead<T>(source: AsyncIterator<T>): AsyncGenerator<T> {
  for (let item = await source.next(); !item.done; ) {
    const next = source.next();
    // A failure is thrown when the consumer gets there.
    next.catch(() => {});
    yield item.value;
    item = await next;
  }
}
