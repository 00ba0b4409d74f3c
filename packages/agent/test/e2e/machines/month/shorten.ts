// SPDX-License-Identifier: MPL-2.0
// Shortens a failing run by delta debugging.

/** Returns the steps with only the parts that `keeps` accepts. It gets each part's position among all parts. */
export function keepParts(
  steps: readonly string[],
  keeps: (part: string, position: number) => boolean,
): string[] {
  let position = 0;
  return steps
    .map((step) =>
      step
        .split(',')
        .filter((part) => keeps(part, position++))
        .join(','),
    )
    .filter((step) => step !== '');
}

/** Drops steps, and then parts of steps, while the run still fails. No selection is tried twice. */
export async function shorten(
  steps: readonly string[],
  stillFails: (steps: readonly string[]) => Promise<boolean>,
  maxAttempts: number,
): Promise<readonly string[]> {
  const tried = new Set<string>();
  const attempt = async (candidate: readonly string[]): Promise<boolean> => {
    const key = candidate.join(' ');
    if (tried.size >= maxAttempts || tried.has(key)) return false;
    tried.add(key);
    return await stillFails(candidate);
  };
  const needed = await reduce(steps, attempt);
  const select = (kept: readonly number[]): string[] => keepParts(needed, (_part, at) => kept.includes(at));
  const positions = [...needed.flatMap((step) => step.split(',')).keys()];
  return select(await reduce(positions, (kept) => attempt(select(kept))));
}

/** Drops ever smaller slices, until no single item can go. At least one item stays. */
export async function reduce<T>(
  items: readonly T[],
  fails: (items: readonly T[]) => Promise<boolean>,
): Promise<readonly T[]> {
  let kept = items;
  for (let size = Math.ceil(kept.length / 2); kept.length > 1; size = Math.ceil(size / 2)) {
    const before = kept;
    for (let at = 0; at < kept.length; ) {
      const candidate = kept.toSpliced(at, size);
      if (candidate.length > 0 && (await fails(candidate))) kept = candidate;
      else at += size;
    }
    if (size === 1 && kept === before) break;
  }
  return kept;
}
