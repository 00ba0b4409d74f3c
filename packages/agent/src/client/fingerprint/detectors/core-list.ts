// SPDX-License-Identifier: MPL-2.0
// The kernel's list notation: "0-3,8".

/** Highest CPU core number in a core list. A list with a higher one, such as "0-4000000000", is treated as empty. */
const maxCore = 65_535;

/** Parses a kernel CPU list such as "0-3,8" into core numbers. Returns an empty list if it is invalid. */
export function parseCoreList(text: string): number[] {
  const out: number[] = [];
  for (const part of text.trim().split(',')) {
    const match = /^(\d+)(?:-(\d+))?$/.exec(part.trim());
    if (!match) return [];
    const from = Number(match[1]);
    const to = Number(match[2] ?? match[1]);
    if (to < from || to > maxCore) return [];
    for (let core = from; core <= to; core++) out.push(core);
  }
  return out;
}
