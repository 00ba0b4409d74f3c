// SPDX-License-Identifier: MPL-2.0
// Parses the mount table in /proc/self/mountinfo.

/** One entry of the kernel's mount table. */
export interface MountPoint {
  readonly mountPoint: string;
  readonly type: string;
  readonly source: string;
  /** Options of the file system (superblock), as opposed to those of the mount. */
  readonly superOptions: readonly string[];
  /** Whether the mount has shared propagation, so that submounts also appear in its peers. */
  readonly isShared: boolean;
}

/** Parses the contents of /proc/self/mountinfo. Malformed lines are skipped. */
export function parseMountInfo(text: string): MountPoint[] {
  const out: MountPoint[] = [];
  for (const line of text.split('\n')) {
    const [left, right] = line.split(' - ');
    if (left === undefined || right === undefined) continue;
    const fields = left.split(' ');
    const mountPoint = fields[4];
    const [type, source, options] = right.split(' ');
    if (mountPoint === undefined || type === undefined || source === undefined) continue;
    out.push({
      mountPoint: unescapePath(mountPoint),
      type,
      source: unescapePath(source),
      superOptions: (options ?? '').split(','),
      isShared: fields.slice(6).some((field) => field.startsWith('shared:')),
    });
  }
  return out;
}

/**
 * Returns the mount that contains a path: the longest mount point above it, and the last one if it is mounted twice.
 */
export function mountOf(mounts: readonly MountPoint[], path: string): MountPoint | undefined {
  let best: MountPoint | undefined;
  for (const mount of mounts) {
    const prefix = mount.mountPoint === '/' ? '/' : `${mount.mountPoint}/`;
    if (path !== mount.mountPoint && !path.startsWith(prefix)) continue;
    if (!best || mount.mountPoint.length >= best.mountPoint.length) best = mount;
  }
  return best;
}

/** The kernel writes space, tab, newline and backslash as octal. */
function unescapePath(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
}
