// SPDX-License-Identifier: MPL-2.0
// Which files are unpacked, and how they are compressed.

import { AppError } from '#base';

/** The container format and compression of a downloaded file. */
export interface ArchiveKind {
  /** `file` is a single compressed file. */
  readonly container: 'tar' | 'zip' | 'file';
  readonly compression: 'none' | 'gz' | 'bz2' | 'xz' | 'zst';
}

const kind = (
  container: ArchiveKind['container'],
  compression: ArchiveKind['compression'] = 'none',
): ArchiveKind => ({ container, compression });

/** Archive formats by file extension, longest first. */
const archiveKinds: Readonly<Record<string, ArchiveKind>> = {
  'tar.gz': kind('tar', 'gz'),
  'tar.bz2': kind('tar', 'bz2'),
  'tar.xz': kind('tar', 'xz'),
  'tar.zst': kind('tar', 'zst'),
  tgz: kind('tar', 'gz'),
  tbz2: kind('tar', 'bz2'),
  txz: kind('tar', 'xz'),
  tzst: kind('tar', 'zst'),
  tar: kind('tar'),
  zip: kind('zip'),
  gz: kind('file', 'gz'),
  bz2: kind('file', 'bz2'),
  xz: kind('file', 'xz'),
  zst: kind('file', 'zst'),
};

/** Returns a file's archive format from the `archive` option or its extension, or undefined. @throws AppError `invalid` */
export function archiveOf(path: string, option: string | undefined): ArchiveKind | undefined {
  if (option !== undefined && option !== '') {
    const name = option.toLowerCase().replace(/^\./, '');
    if (/^(0|f|false)$/.test(name)) return undefined;
    if (!/^(1|t|true)$/.test(name)) {
      const wanted = Object.hasOwn(archiveKinds, name) ? archiveKinds[name] : undefined;
      if (wanted) return wanted;
      const known = Object.keys(archiveKinds).join(', ');
      throw new AppError(
        'invalid',
        `archive = ${JSON.stringify(option)} is not a known archive format: use false, or one of ${known}`,
      );
    }
  }
  const lower = path.toLowerCase();
  return Object.entries(archiveKinds).find(([ending]) => lower.endsWith(`.${ending}`))?.[1];
}
