// SPDX-License-Identifier: MPL-2.0
// Fetches one artifact: downloads it, verifies its checksum, unpacks it, and selects the requested part.

import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { glob, mkdir, open, readdir, realpath, rename, rm, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { AppError, type Clock } from '#base';
import { type FetchReport, type FetchRequest, fetchResultName, fetchScratchName } from '../protocol.ts';
import { type ArtifactSource, parseArtifactSource } from '../source/artifact-source.ts';
import { type Checksum, findChecksum, type KnownHash } from '../source/checksum-text.ts';
import { redactedSource } from '../source/detect.ts';
import { DownloadBudget } from './budget.ts';
import { decompressed } from './decompress.ts';
import { type AddressCheck, addressCheck, withLocalAddresses } from './denied-addresses.ts';
import { cloneRepository } from './git.ts';
import { checkOutBranch } from './git-checkout.ts';
import { downloadFile, downloadText, type HttpDownloadRequest, HttpStatusError } from './http-download.ts';
import { safeEntryPath } from './links.ts';
import { openBucket } from './s3.ts';
import { TreeWriter } from './tree-writer.ts';
import { unpack } from './unpack.ts';

/** Bytes between two reports of progress. */
const reportBytes = 1024 * 1024;

const gzipName = /\.t?gz$/i;

/** The clock, progress callback and private key directory that the process that downloads an artifact uses. */
export interface FetchDependencies {
  readonly clock: Clock;
  readonly report: (report: FetchReport) => void;
  /** A private directory for keys. */
  readonly privateDir: string;
}

/** Downloads, verifies and unpacks an artifact into `<directory>/content`. */
export async function fetchArtifact(
  request: FetchRequest,
  directory: string,
  deps: FetchDependencies,
): Promise<void> {
  const { checkout } = request;
  if (checkout) return await checkOutBranch({ ...request, checkout }, { ...deps, directory });
  const source = parseArtifactSource(request.source, request.options);
  const work = new Work(request, source, { ...deps, directory });
  await mkdir(work.scratch, { recursive: true });
  if (source.getter === 'git') await work.clone();
  else if (source.getter === 's3') await work.readBucket();
  else await work.download({ url: source.url, headers: request.headers, insecure: request.insecure });
  await rm(work.scratch, { recursive: true, force: true });
}

class Work {
  readonly scratch: string;
  readonly #content: string;
  readonly #request: FetchRequest;
  readonly #source: ArtifactSource;
  readonly #deps: FetchDependencies;
  readonly #budget: DownloadBudget;
  readonly #denied: AddressCheck;
  #received = 0;

  constructor(
    request: FetchRequest,
    source: ArtifactSource,
    deps: FetchDependencies & { readonly directory: string },
  ) {
    this.#request = request;
    this.#denied = addressCheck(request.confinement && withLocalAddresses(request.confinement));
    this.#source = source;
    this.#deps = deps;
    this.#budget = new DownloadBudget(request.limits);
    this.scratch = join(deps.directory, fetchScratchName);
    this.#content = join(deps.directory, fetchResultName);
  }

  async clone(): Promise<void> {
    const source = this.#source;
    if (source.checksum)
      throw new AppError(
        'invalid',
        'a repository has no checksum: pin a commit instead with ref = "<commit>"',
      );
    const into = join(this.scratch, 'repository');
    const { insecure, knownHosts, confinement } = this.#request;
    const denied = confinement ? this.#denied : undefined;
    const { clock, privateDir } = this.#deps;
    const budget = this.#budget;
    const onSize = (bytes: number): void => this.#deps.report({ kind: 'progress', bytes, totalBytes: null });
    await cloneRepository({ source, into, privateDir, knownHosts, insecure, denied, budget, onSize }, clock);
    await this.#takeDirectory(into);
  }

  async readBucket(): Promise<void> {
    const { mode, insecure } = this.#request;
    const { clock } = this.#deps;
    const bucket = openBucket(this.#source, { insecure, denied: this.#denied, env: process.env, clock });
    const isDirectory = mode === 'dir' || bucket.key.endsWith('/');
    if (!isDirectory || this.#source.archive) {
      try {
        return await this.download(await bucket.request(bucket.key));
      } catch (error) {
        if (!(error instanceof HttpStatusError && error.httpStatus === 404 && mode === 'any')) throw error;
      }
    }
    const prefix = `${bucket.key.replace(/\/$/, '')}/`;
    const name = redactedSource(this.#source.url.href);
    const into = join(this.scratch, 'objects');
    await mkdir(into);
    const writer = new TreeWriter(into, this.#budget);
    let found = 0;
    for await (const key of bucket.list(prefix)) {
      // Some stores list directories as objects.
      if (key.endsWith('/')) continue;
      if (this.#source.checksum)
        throw new AppError(
          'invalid',
          `${name} is a directory, which has no checksum: remove the checksum, or download an archive`,
        );
      this.#budget.add('files', 1);
      const path = await writer.prepare(safeEntryPath(key.slice(prefix.length)));
      await this.#get(await bucket.request(key), path, gzipName.test(key));
      found += 1;
    }
    if (found === 0 && mode === 'dir')
      throw new AppError(
        'invalid',
        `there is no directory ${name}: mode = "dir" is for archives and directories; for one file use "file" or "any"`,
      );
    if (found === 0) throw new AppError('unavailable', `there is neither an object nor a directory ${name}`);
    await this.#takeDirectory(into);
  }

  async download(from: HttpDownloadRequest): Promise<void> {
    const { archive, checksum, fileName, subdirectory } = this.#source;
    const { mode } = this.#request;
    if (mode === 'dir' && !archive)
      throw new AppError(
        'invalid',
        `${redactedSource(from.url.href)} is one file: mode = "dir" is for archives and directories; use "file" or "any"`,
      );
    const file = join(this.scratch, 'download');
    await this.#get(from, file, archive?.compression === 'gz' || gzipName.test(fileName));
    // Checked after the request, because an S3 key that is not an object can be a directory.
    if (!archive && subdirectory !== '')
      throw new AppError(
        'invalid',
        `${redactedSource(from.url.href)} is one file: "//${subdirectory}" is for archives and directories`,
      );
    if (checksum) await this.#verify(file, checksum);
    const name = this.#request.fileName || fileName;
    if (!archive) return await this.#takeFile(file, name);
    const into = join(this.scratch, 'unpacked');
    await mkdir(into);
    const plain = mode === 'file' ? name : name.replace(/\.[^.]+$/, '');
    await unpack(file, { kind: archive, into, fileName: plain, budget: this.#budget });
    await this.#takeDirectory(into);
  }

  async #get(from: HttpDownloadRequest, path: string, expectsGzip: boolean): Promise<void> {
    // The first chunk is reported immediately.
    let reported = Number.NEGATIVE_INFINITY;
    const before = this.#received;
    const to = { path, clock: this.#deps.clock };
    const { isGzipEncoded } = await downloadFile({ ...from, denied: this.#denied }, to, (count, total) => {
      this.#received += count;
      this.#budget.add('downloadBytes', count);
      if (total !== null) this.#budget.check('downloadBytes', before + total);
      if (this.#received - reported < reportBytes) return;
      reported = this.#received;
      this.#deps.report({
        kind: 'progress',
        bytes: this.#received,
        totalBytes: total === null ? null : before + total,
      });
    });
    if (isGzipEncoded) await decodeGzip(path, { scratch: this.scratch, expectsGzip, budget: this.#budget });
  }

  async #verify(file: string, checksum: Checksum): Promise<void> {
    const wanted = checksum.kind === 'value' ? checksum : await this.#published(checksum.url);
    const hash = createHash(wanted.hash);
    await pipeline(createReadStream(file), hash);
    const digest = hash.digest('hex');
    if (digest !== wanted.digest)
      throw new AppError(
        'invalid',
        `${redactedSource(this.#source.url.href)} does not match its checksum: its ${wanted.hash} is ${digest}, expected ${wanted.digest}`,
      );
  }

  async #published(address: string): Promise<KnownHash> {
    const url = URL.parse(address);
    if (!url)
      throw new AppError('invalid', `checksum file ${JSON.stringify(redactedSource(address))} is not a URL`);
    const { insecure, headers } = this.#request;
    const own = url.origin === this.#source.url.origin && this.#source.getter === 'http' ? headers : {};
    const found = findChecksum(
      await downloadText({ url, headers: own, insecure, denied: this.#denied }, this.#deps.clock),
      this.#source.fileName,
    );
    if (!found)
      throw new AppError(
        'invalid',
        `${redactedSource(address)} has no checksum for ${this.#source.fileName}`,
      );
    return found;
  }

  async #takeFile(file: string, name: string): Promise<void> {
    await mkdir(this.#content, { recursive: true });
    await rename(file, join(this.#content, name));
  }

  /** Moves the selected subdirectory into place. In `file` mode, it must contain exactly one file. */
  async #takeDirectory(root: string): Promise<void> {
    const wanted = await this.#chosen(root);
    const isDirectory = (await stat(wanted)).isDirectory();
    if (this.#request.mode !== 'file') {
      if (isDirectory) await rename(wanted, this.#content);
      else await this.#takeFile(wanted, basename(wanted));
      return;
    }
    const file = isDirectory ? await onlyFile(wanted) : wanted;
    await this.#takeFile(file, this.#request.fileName || basename(file));
  }

  async #chosen(root: string): Promise<string> {
    const { subdirectory } = this.#source;
    if (subdirectory === '') return root;
    const pattern = safeEntryPath(subdirectory);
    const found: string[] = [];
    if (/[*?[]/.test(pattern)) for await (const path of glob(pattern, { cwd: root })) found.push(path);
    else found.push(pattern);
    const problem = (why: string): AppError =>
      new AppError('invalid', `"//${subdirectory}" of ${redactedSource(this.#source.url.href)} ${why}`);
    if (found.length > 1) throw problem(`matches ${found.length} directories`);
    const path =
      found[0] === undefined ? undefined : await realpath(join(root, found[0])).catch(() => undefined);
    if (path === undefined) throw problem('does not exist');
    if (!path.startsWith(`${await realpath(root)}/`)) throw problem('points outside the artifact');
    return path;
  }
}

/** Undoes `Content-Encoding: gzip` in place. The decoded bytes count as downloaded. */
async function decodeGzip(
  path: string,
  {
    scratch,
    expectsGzip,
    budget,
  }: { readonly scratch: string; readonly expectsGzip: boolean; readonly budget: DownloadBudget },
): Promise<void> {
  const decoded = join(scratch, 'decoded');
  // Some servers label every .gz file as encoded. It was only encoded if there is another gzip layer inside.
  let isFirst = true;
  await using file = await open(decoded, 'w', 0o644);
  try {
    for await (const chunk of decompressed(path, 'gz')) {
      if (isFirst && expectsGzip && !(chunk[0] === 0x1f && chunk[1] === 0x8b)) return;
      isFirst = false;
      budget.add('downloadBytes', chunk.length);
      await file.writeFile(chunk);
    }
  } catch (error) {
    if (error instanceof AppError) throw error;
    throw new AppError(
      'unavailable',
      `the server sent Content-Encoding: gzip, but decoding failed: ${(error as Error).message}`,
    );
  }
  await rename(decoded, path);
}

async function onlyFile(subdirectory: string): Promise<string> {
  const entries = await readdir(subdirectory, { recursive: true, withFileTypes: true });
  const [file, ...others] = entries.filter((entry) => !entry.isDirectory());
  if (!file?.isFile() || others.length > 0)
    throw new AppError(
      'invalid',
      'mode = "file" needs exactly one file, but the artifact has several: use "any" or "dir"',
    );
  return join(file.parentPath, file.name);
}
