// SPDX-License-Identifier: MPL-2.0
// The maps of sparse files, in the formats of GNU tar (see "Storing Sparse Files" in its manual).

import { AppError } from '../errors.ts';
import { parseTarNumber, tarBlockBytes } from './header.ts';

/** Maximum number of data regions in one sparse file of a tar archive. An archive with more is rejected. */
const maxSparseRegions = 1_000_000;

/**
 * The layout of a sparse file in a tar archive: its stored bytes fill `regions` in order, and everything else is zero.
 */
export interface SparseMap {
  readonly sizeBytes: number;
  readonly regions: readonly { readonly offset: number; readonly length: number }[];
}

type NextBlock = () => Promise<Buffer>;

const broken = (): AppError => new AppError('invalid', 'an archive has an invalid sparse file map');

/**
 * Reads the layout of a sparse file in a tar archive in the old GNU format, from the header and the extension blocks
 * that follow it.
 */
export async function readGnuSparseMap(header: Buffer, nextBlock: NextBlock): Promise<SparseMap> {
  const numbers: number[] = [];
  for (let table = header.subarray(386, 483); ; table = (await nextBlock()).subarray(0, 505)) {
    for (let at = 0; at + 24 < table.length && table[at] !== 0; at += 24)
      numbers.push(
        parseTarNumber(table.subarray(at, at + 12)),
        parseTarNumber(table.subarray(at + 12, at + 24)),
      );
    if (numbers.length > 2 * maxSparseRegions) throw broken();
    // The last byte says whether another block follows.
    if (table.at(-1) === 0) return mapOf(parseTarNumber(header.subarray(483, 495)), numbers);
  }
}

/**
 * Reads the layout of a sparse file in a tar archive in pax format 0.1 (in a record) or 1.0 (before the data). Returns
 * undefined if the file is not sparse.
 */
export async function readPaxSparseMap(
  pax: ReadonlyMap<string, string>,
  nextBlock: NextBlock,
): Promise<SparseMap | undefined> {
  const size = pax.get('GNU.sparse.realsize') ?? pax.get('GNU.sparse.size');
  if (size === undefined) return undefined;
  const listed = pax.get('GNU.sparse.map');
  if (listed !== undefined) return mapOf(Number(size), listed.split(',').map(Number));
  if (pax.get('GNU.sparse.major') !== '1' || pax.get('GNU.sparse.minor') !== '0')
    throw new AppError(
      'invalid',
      'an archive uses an unsupported sparse format: repack it with a current tar',
    );
  // A count, then an offset and a length for each region, one number per line.
  const numbers: number[] = [];
  const wanted = (): number => 1 + 2 * (numbers[0] ?? 0);
  for (let rest = ''; numbers.length < wanted(); ) {
    const lines = (rest + (await nextBlock()).toString('latin1')).split('\n');
    rest = lines.pop() ?? '';
    numbers.push(...lines.map(Number));
    if (rest.length > tarBlockBytes || !(wanted() <= 1 + 2 * maxSparseRegions)) throw broken();
  }
  return mapOf(Number(size), numbers.slice(1, wanted()));
}

function mapOf(sizeBytes: number, numbers: readonly number[]): SparseMap {
  if (![sizeBytes, ...numbers].every((each) => Number.isSafeInteger(each) && each >= 0)) throw broken();
  const regions: SparseMap['regions'][number][] = [];
  for (let at = 0, end = 0; at < numbers.length; at += 2) {
    const offset = numbers[at];
    const length = numbers[at + 1];
    if (offset === undefined || length === undefined || offset < end || offset + length > sizeBytes)
      throw broken();
    regions.push({ offset, length });
    end = offset + length;
  }
  return { sizeBytes, regions };
}
