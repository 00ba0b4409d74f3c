// SPDX-License-Identifier: MPL-2.0
// Parses an artifact's `checksum` option, and published checksum files.

import { AppError } from '#base';

const hashNames = ['md5', 'sha1', 'sha256', 'sha512'] as const;
/** A hash algorithm that an artifact's checksum may use. */
export type HashName = (typeof hashNames)[number];

/** The checksum that a downloaded artifact must match: a hash algorithm and the expected digest. */
export interface KnownHash {
  readonly hash: HashName;
  /** Lowercase hexadecimal. */
  readonly digest: string;
}

/** An artifact's expected checksum, or the URL of a file that lists it. */
export type Checksum =
  | ({ readonly kind: 'value' } & KnownHash)
  | { readonly kind: 'file'; readonly url: string };

const digits: Readonly<Record<HashName, number>> = { md5: 32, sha1: 40, sha256: 64, sha512: 128 };

/** Parses a checksum option: `sha256:<hex>`, `<hex>` or `file:<url>`. @throws AppError `invalid` */
export function parseChecksum(text: string): Checksum {
  const value = text.trim();
  const file = /^file:(.+)$/is.exec(value)?.[1];
  if (file !== undefined) {
    if (!/^https?:\/\//i.test(file))
      throw new AppError(
        'invalid',
        `checksum ${JSON.stringify(value)}: a checksum file must be given as a URL: file:https://…`,
      );
    return { kind: 'file', url: file };
  }
  const [, type, hex = ''] = /^(?:([^:]*):)?(.*)$/s.exec(value) ?? [];
  const known = knownHash(hex, type?.toLowerCase());
  if (!known)
    throw new AppError(
      'invalid',
      `checksum ${JSON.stringify(value)} is invalid: use md5:, sha1:, sha256: or sha512: and the digits, or file: and a URL`,
    );
  return { kind: 'value', ...known };
}

function knownHash(hex: string, type: string | undefined): KnownHash | undefined {
  if (!/^[0-9a-f]+$/i.test(hex)) return undefined;
  const hash = hashNames.find((name) => (type === undefined || name === type) && digits[name] === hex.length);
  return hash && { hash, digest: hex.toLowerCase() };
}

/**
 * Finds a file's checksum in a list with lines such as `<hex>  name`, `<hex> *./name` or `SHA256 (name) = <hex>`, or
 * with one bare value. Returns undefined if there is none.
 */
export function findChecksum(list: string, fileName: string): KnownHash | undefined {
  const lines = list
    .split(/\r?\n/)
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'));
  for (const line of lines) {
    const bsd = /^(\w+)\s*\((.+)\)\s*=\s*([0-9a-f]+)$/i.exec(line);
    const gnu = /^([0-9a-f]+)\s+\*?(.+)$/is.exec(line);
    const name = bsd?.[2] ?? gnu?.[2];
    if (name?.split('/').at(-1) !== fileName) continue;
    const found = bsd ? knownHash(bsd[3] ?? '', bsd[1]?.toLowerCase()) : knownHash(gnu?.[1] ?? '', undefined);
    if (found) return found;
  }
  return lines.length === 1 ? knownHash(lines[0] ?? '', undefined) : undefined;
}
