// SPDX-License-Identifier: MPL-2.0
// Chooses the histories that a node drops. Pure.

interface History {
  readonly subject: { readonly Namespace: string };
  readonly lastSeconds: number;
}

/** How long a history is kept after its last entry, in seconds. */
export const daySeconds = 86_400;

/** Returns the histories that are a day old or exceed the limit. The namespace with the most loses its oldest. */
export function evictedHistories<T extends History>(
  all: readonly T[],
  limit: number,
  nowSeconds: number,
): T[] {
  const isOld = ({ lastSeconds }: T): boolean => nowSeconds - lastSeconds > daySeconds;
  const evicted = all.filter(isOld);
  const recent = all.filter((each) => !isOld(each)).sort((a, b) => b.lastSeconds - a.lastSeconds);
  const byNamespace = [...Map.groupBy(recent, ({ subject }) => subject.Namespace).values()];
  for (let extra = recent.length - limit; extra > 0; extra--)
    evicted.push(...byNamespace.reduce((a, b) => (b.length > a.length ? b : a)).splice(-1));
  return evicted;
}
