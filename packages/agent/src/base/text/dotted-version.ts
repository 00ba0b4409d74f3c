// SPDX-License-Identifier: MPL-2.0
// Versions of outside programs that consist of numbers only, such as `3.5.37`.

/** Orders versions from old to new. A missing part counts as 0. */
export function compareDottedVersions(a: string, b: string): number {
  const left = a.split('.');
  const right = b.split('.');
  const differences = [0, 1, 2].map((at) => Number(left[at] ?? 0) - Number(right[at] ?? 0));
  return differences.find((difference) => difference !== 0) ?? 0;
}
