// SPDX-License-Identifier: MPL-2.0
// Parses artifact sources in go-getter's syntax. Pure.
//
//   [getter::]address[//subdirectory][?archive=…&checksum=…&ref=…]

import { AppError, percentDecoded } from '#base';
import { type ArchiveKind, archiveOf } from './archive-kind.ts';
import { type Checksum, parseChecksum } from './checksum-text.ts';
import { detectAddress, redactedSource } from './detect.ts';

/** A parsed artifact source. */
export interface ArtifactSource {
  readonly getter: 'http' | 'git' | 's3';
  readonly url: URL;
  /** The subdirectory to take from a repository or archive. Empty for all of it. */
  readonly subdirectory: string;
  /** Undefined if the download is not unpacked. */
  readonly archive: ArchiveKind | undefined;
  readonly checksum: Checksum | undefined;
  /** The name for a single file. */
  readonly fileName: string;
  /** Getter-specific options, such as ref, depth, sshkey and region. */
  readonly options: ReadonlyMap<string, string>;
}

/** The options that each getter consumes. For HTTP, all others go into the URL's query. */
const getterOptions: Readonly<Record<ArtifactSource['getter'], readonly string[]>> = {
  http: [],
  git: ['ref', 'sshkey', 'depth'],
  s3: ['aws_access_key_id', 'aws_access_key_secret', 'aws_access_token', 'aws_profile', 'region', 'version'],
};

/** Parses an artifact's source and options. @throws AppError `invalid` or `unsupported` that shows the expected form */
export function parseArtifactSource(
  source: string,
  given: Readonly<Record<string, string>> = {},
): ArtifactSource {
  const text = source.trim();
  const { getter, address, subdirectory, query } = detectAddress(text);
  const url = URL.parse(address);
  if (!url)
    throw new AppError('invalid', `artifact source ${JSON.stringify(redactedSource(text))} is not a URL`);
  const options = new URLSearchParams(query);
  for (const [name, value] of Object.entries(given)) options.set(name, value);
  const take = (name: string): string | undefined => {
    const value = options.getAll(name).at(-1);
    options.delete(name);
    return value;
  };
  const archive = take('archive');
  const checksum = take('checksum');
  const fileName = take('filename');
  const own = new Map<string, string>();
  for (const name of getterOptions[getter]) {
    const value = take(name);
    if (value !== undefined) own.set(name, value);
  }
  const found = getter === 'git' ? undefined : archiveOf(url.pathname, archive);
  // Without an archive, `//` is an ordinary part of the path.
  const isPath = getter === 'http' && subdirectory !== '' && !found;
  if (isPath) url.pathname = `${url.pathname.replace(/\/$/, '')}//${subdirectory}`;
  if (getter !== 'git') for (const [name, value] of options) url.searchParams.append(name, value);
  return {
    getter,
    url,
    subdirectory: isPath ? '' : subdirectory,
    archive: isPath ? archiveOf(url.pathname, archive) : found,
    checksum: checksum === undefined ? undefined : parseChecksum(checksum),
    fileName: checkName(
      fileName ??
        percentDecoded(url.pathname)
          .split('/')
          .findLast((part) => part !== '') ??
        '',
    ),
    options: own,
  };
}

function checkName(name: string): string {
  if (name.includes('/') || name.includes('\0') || name === '.' || name === '..')
    throw new AppError('invalid', `${JSON.stringify(name)} can't be the name of an artifact's file`);
  return name === '' ? 'index' : name;
}
