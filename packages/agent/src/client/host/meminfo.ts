// SPDX-License-Identifier: MPL-2.0

/** The host's total, free and available memory in bytes. */
export interface MemInfo {
  readonly total: number;
  readonly free: number;
  readonly available: number;
}

/** Parses /proc/meminfo. Missing values are 0. */
export function parseMemInfo(text: string): MemInfo {
  const bytes = (key: string): number => {
    const match = new RegExp(`^${key}:\\s+(\\d+) kB`, 'm').exec(text);
    return match ? Number(match[1]) * 1024 : 0;
  };
  const free = bytes('MemFree');
  // Kernels before 3.14 have no MemAvailable.
  const available = bytes('MemAvailable') || free + bytes('Buffers') + bytes('Cached');
  return { total: bytes('MemTotal'), free, available };
}
