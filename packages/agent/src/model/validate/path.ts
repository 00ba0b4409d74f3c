// SPDX-License-Identifier: MPL-2.0
// Checks on the paths and strings in a job.

/**
 * Whether a path in a job leaves the allocation directory. Both relative and absolute paths start `startDepth` levels
 * below it, by default in the task's directory. A `${…}` interpolation counts as one ordinary name, and the client
 * checks the real path again.
 */
export function escapesAllocDir(path: string, startDepth = 1): boolean {
  let depth = startDepth;
  const literal = path.replace(/\$\{[^}]*\}?/g, (found) => (found.endsWith('}') ? 'x' : found));
  for (const part of literal.split(/[/\\]/)) {
    if (part === '' || part === '.') continue;
    depth += part === '..' ? -1 : 1;
    if (depth < 0) return true;
  }
  return false;
}

/** Whether a string, such as a job ID or a group or task name, contains the NUL character (U+0000). */
export function hasNulCharacter(text: string): boolean {
  return text.includes('\0');
}

/** Whether a string contains `${`, and so can be resolved only on the client. */
export function isInterpolated(text: string): boolean {
  return text.includes('${');
}
