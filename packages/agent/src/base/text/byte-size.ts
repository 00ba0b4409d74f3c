// SPDX-License-Identifier: MPL-2.0
// Human-readable byte sizes.

/**
 * Parses a size into bytes, or returns undefined if it is invalid. "1M" and "1MiB" are binary, and "1MB" is decimal.
 */
export function parseSize(text: string): number | undefined {
  const bytes = bytesOf(text, 1000);
  return bytes && Math.floor(bytes);
}

/** Parses a size in Docker's notation, in which "1MB" is binary too. Returns undefined if it is invalid. */
export function parseDockerSize(text: string): number | undefined {
  const bytes = bytesOf(text, 1024);
  return bytes && Math.round(bytes);
}

function bytesOf(text: string, bytesPerKb: number): number | undefined {
  const match = /^(\d+(?:\.\d+)?)\s*(?:([kmgt])(i?b)?|b)?$/.exec(text.trim().toLowerCase());
  if (!match) return undefined;
  const [, number, prefix, suffix] = match;
  const power = prefix ? 1 + 'kmgt'.indexOf(prefix) : 0;
  return Number(number) * (suffix === 'b' ? bytesPerKb : 1024) ** power;
}
