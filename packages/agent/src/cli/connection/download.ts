// SPDX-License-Identifier: MPL-2.0
// Downloads job files over HTTP or HTTPS, with size and time limits and an optional checksum.

import { createHash } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { decodeTextFile, openHttp, readBody } from '#base';

/** Maximum number of redirects followed when the CLI downloads a file. More fail the download. */
export const maxRedirects = 5;
/** Timeout in milliseconds for a CLI download, from the request to the last byte. After it, the download fails. */
export const downloadTimeoutMs = 30_000;

interface DownloadOptions {
  readonly maxBytes: number;
  readonly signal: AbortSignal;
  readonly timeoutMs?: number;
}

/**
 * Whether a job source is a URL or go-getter address rather than a local path. Not every such form is supported.
 */
export function isRemoteSource(source: string): boolean {
  return (
    /^[a-z0-9]+::/i.test(source) ||
    /^[a-z][a-z0-9+.-]*:\/\//i.test(source) ||
    /^(github|gitlab|bitbucket)\.(com|org)\//.test(source)
  );
}

/** The text and display name of a file, such as a job file, that the CLI downloaded from a URL. */
export interface RemoteFile {
  readonly text: string;
  /** The URL without its query, for messages and for detecting the file's format. */
  readonly name: string;
}

/** Downloads a text file over HTTP or HTTPS and verifies its `?checksum=`, if any. Errors state the cause. */
export async function downloadText(source: string, options: DownloadOptions): Promise<RemoteFile> {
  const url = parse(source);
  const checksum = takeChecksum(url);
  const name = `${url.origin}${url.pathname}`;
  const timeout = AbortSignal.timeout(options.timeoutMs ?? downloadTimeoutMs);
  const signal = AbortSignal.any([options.signal, timeout]);
  try {
    const bytes = await get(url, { ...options, signal }, 0);
    verify(bytes, checksum);
    return { text: decodeTextFile(bytes), name };
  } catch (error) {
    if (timeout.aborted)
      throw new Error(`no complete response within ${(options.timeoutMs ?? downloadTimeoutMs) / 1000} s`, {
        cause: error,
      });
    throw error;
  }
}

/** Returns the path of a `file://` URL, or undefined for other sources. */
export function fileUrlPath(source: string): string | undefined {
  if (!/^file:\/\//i.test(source)) return undefined;
  if (!URL.canParse(source)) throw new Error('it is not a valid URL');
  return fileURLToPath(source);
}

function parse(source: string): URL {
  const forced = /^([a-z0-9]+)::/i.exec(source)?.[1]?.toLowerCase();
  const plain = forced === 'http' || forced === 'https' ? source.replace(/^[a-z0-9]+::/i, '') : source;
  if (forced !== undefined && plain === source)
    throw new Error(`sources of kind "${forced}::" are not supported: use http, https or a path`);
  if (!URL.canParse(plain)) throw new Error('it is not a supported URL: use http, https or a path');
  const url = new URL(plain);
  if (url.protocol !== 'http:' && url.protocol !== 'https:')
    throw new Error(`sources of kind "${url.protocol}//" are not supported: use http, https or a path`);
  for (const name of ['archive', 'ref', 'sshkey'])
    if (url.searchParams.has(name)) throw new Error(`the option "${name}" of a source is not supported`);
  return url;
}

interface Checksum {
  readonly kind: string;
  readonly hex: string;
}

/** Removes and parses the `checksum` query parameter, which must not be sent to the server. */
function takeChecksum(url: URL): Checksum | undefined {
  const input = url.searchParams.get('checksum');
  if (input === null) return undefined;
  url.searchParams.delete('checksum');
  const match = /^(?:(md5|sha1|sha256|sha512):)?([0-9a-f]+)$/i.exec(input);
  const byLength: Readonly<Record<number, string>> = { 32: 'md5', 40: 'sha1', 64: 'sha256', 128: 'sha512' };
  const hex = (match?.[2] ?? '').toLowerCase();
  const kind = match?.[1]?.toLowerCase() ?? byLength[hex.length];
  if (kind === undefined || byLength[hex.length] !== kind)
    throw new Error(`the checksum ${JSON.stringify(input)} is invalid: use sha256:<hex>`);
  return { kind, hex };
}

function verify(bytes: Buffer, checksum: Checksum | undefined): void {
  if (!checksum) return;
  const found = createHash(checksum.kind).update(bytes).digest('hex');
  if (found !== checksum.hex)
    throw new Error(`its ${checksum.kind} checksum is ${found}, not ${checksum.hex}`);
}

async function get(url: URL, options: DownloadOptions, redirects: number): Promise<Buffer> {
  const response = await openHttp({
    target: url,
    headers: { accept: '*/*' },
    signal: options.signal,
    mapError: (error) =>
      error.code === 'ECONNREFUSED' ? new Error('connection refused', { cause: error }) : error,
  });
  const status = response.statusCode ?? 0;
  const { location } = response.headers;
  if (status >= 300 && status < 400 && location !== undefined) {
    response.destroy();
    if (redirects === maxRedirects) throw new Error(`more than ${maxRedirects} redirects`);
    if (!URL.canParse(location, url.href))
      throw new Error(`it redirects to ${JSON.stringify(location)}, which is not a valid URL`);
    const next = new URL(location, url.href);
    if (next.protocol !== url.protocol && next.protocol !== 'https:')
      throw new Error(`it redirects to ${next.origin}, which is not secure`);
    return get(next, options, redirects + 1);
  }
  if (status !== 200) {
    response.destroy();
    throw new Error(`the server returned status ${status}`);
  }
  const { maxBytes } = options;
  return readBody(response, { maxBytes, error: () => new Error(`it is larger than ${maxBytes} bytes`) });
}
