// SPDX-License-Identifier: MPL-2.0
// Writes reproducible tar archives and Debian packages without GNU tar and dpkg, which macOS lacks.

import { lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import {
  type TarEntry,
  tarBlockBytes,
  tarEnd,
  tarHeader,
  tarPadding,
} from '../../packages/agent/src/base/tar/header.ts';
import type { Release } from './release.ts';

type Settings = Pick<Release, 'epoch' | 'gzipLevel'>;

/** Returns a tar archive of `top` in `folder`. Its entries are sorted, belong to root, and have the release's time. */
export function tarOf({ epoch }: Settings, folder: string, top: readonly string[] = ['.']): Buffer {
  const blocksOf = (path: string): Buffer[] => {
    const file = join(folder, path);
    const stats = lstatSync(file);
    const mode = stats.mode & 0o7777;
    const entry = { path, mode, uid: 0, gid: 0, modifiedMs: epoch * 1000, sizeBytes: 0, target: '' };

    // On macOS, the mode of a link depends on the umask.
    if (stats.isSymbolicLink())
      return [header({ ...entry, kind: 'symlink', mode: 0o777, target: readlinkSync(file) })];
    if (stats.isFile()) {
      const sizeBytes = stats.size;
      return [header({ ...entry, kind: 'file', sizeBytes }), readFileSync(file), tarPadding(sizeBytes)];
    }
    const children = readdirSync(file).map((name) => `${path}/${name}`);
    return [header({ ...entry, kind: 'directory', path: `${path}/` }), ...children.sort().flatMap(blocksOf)];
  };
  return Buffer.concat([...top.toSorted().flatMap(blocksOf), tarEnd]);
}

/** dpkg rejects the pax records that a longer name would need. */
function header(entry: TarEntry): Buffer {
  const encoded = tarHeader(entry);
  if (encoded.length > tarBlockBytes) throw new Error(`${entry.path} is longer than 100 bytes: shorten it`);
  return encoded;
}

/** Returns a Debian package, which is an ar archive of the format's version and two compressed tar archives. */
export function debOf(
  { epoch, gzipLevel: level }: Settings,
  tars: { control: Buffer; data: Buffer },
): Buffer {
  const member = (name: string, content: Buffer): Buffer[] => {
    const field = (value: string | number, width: number): string => String(value).padEnd(width);
    const ownerAndMode = field(0, 6) + field(0, 6) + field('100644', 8);
    const head = `${field(name, 16)}${field(epoch, 12)}${ownerAndMode}${field(content.length, 10)}\`\n`;
    return [Buffer.from(head), content, Buffer.alloc(content.length % 2, '\n')];
  };
  return Buffer.concat([
    Buffer.from('!<arch>\n'),
    ...member('debian-binary', Buffer.from('2.0\n')),
    ...member('control.tar.gz', gzipSync(tars.control, { level })),
    ...member('data.tar.gz', gzipSync(tars.data, { level })),
  ]);
}
