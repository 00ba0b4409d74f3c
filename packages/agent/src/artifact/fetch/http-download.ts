// SPDX-License-Identifier: MPL-2.0
// Downloads files over HTTP or HTTPS, and follows redirects.

import { lookup } from 'node:dns';
import { createWriteStream } from 'node:fs';
import type { LookupFunction } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { gunzipSync } from 'node:zlib';
import {
  AppError,
  type Clock,
  type HttpStream,
  OutboundClient,
  OutboundError,
  readBody,
  retryOutbound,
} from '#base';
import { redactedSource } from '../source/detect.ts';
import { type AddressCheck, addressCheck } from './denied-addresses.ts';

/**
 * Maximum number of redirects followed for an artifact, about as many as browsers and Go follow. More fail the
 * download.
 */
const maxRedirects = 10;
const redirectStatuses = [301, 302, 303, 307, 308];
/**
 * Maximum size in bytes of an artifact response that is read as text, such as a checksum file or a bucket listing.
 * Larger ones fail the download.
 */
export const maxTextBytes = 8 * 1024 * 1024;

/** The URL, headers and TLS setting for downloading an artifact over HTTP. */
export interface HttpDownloadRequest {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  /** Skips certificate verification. */
  readonly insecure: boolean;
  /** Decides which addresses are never contacted. Default: those of cloud metadata services. */
  readonly denied?: AddressCheck;
}

/**
 * The error for an artifact download that got an unsuccessful HTTP status. Its code is `unavailable`, so the download
 * is retried.
 */
export class HttpStatusError extends AppError {
  readonly httpStatus: number;
  constructor(url: URL, status: number, reason = '') {
    const said = reason && `; the server reports: ${reason}`;
    super('unavailable', `${redactedSource(url.href)} returned ${status}${hintFor(status)}${said}`);
    this.httpStatus = status;
  }
}

/**
 * Downloads an artifact over HTTP or HTTPS into a file. `onBytes` receives each chunk's size and the total if known,
 * and may throw to cancel.
 */
export async function downloadFile(
  request: HttpDownloadRequest,
  { path, clock }: { readonly path: string; readonly clock: Clock },
  onBytes: (count: number, total: number | null) => void,
): Promise<{ readonly isGzipEncoded: boolean }> {
  const response = await open(request, clock);
  const length = Number(response.headers['content-length'] ?? Number.NaN);
  const total = Number.isSafeInteger(length) ? length : null;
  await pipeline(
    response,
    async function* (pieces: AsyncIterable<Buffer>) {
      for await (const piece of pieces) {
        onBytes(piece.length, total);
        yield piece;
      }
    },
    createWriteStream(path, { flags: 'w', mode: 0o644 }),
  ).catch((error: unknown) => {
    if (error instanceof AppError) throw error;
    throw new AppError(
      'unavailable',
      `the download of ${redactedSource(request.url.href)} was interrupted: ${textOf(error)}`,
    );
  });
  return { isGzipEncoded: isGzipEncoded(response, request) };
}

/** As with Go's HTTP client, a job that sets Accept-Encoding itself gets the body as it was sent. */
function isGzipEncoded(response: HttpStream, { headers }: HttpDownloadRequest): boolean {
  const isRequested = Object.keys(headers).some((name) => name.toLowerCase() === 'accept-encoding');
  return !isRequested && /^(x-)?gzip$/i.test(response.headers['content-encoding'] ?? '');
}

/** Downloads a small file that accompanies an artifact, such as its checksum file, as a string. */
export async function downloadText(request: HttpDownloadRequest, clock: Clock): Promise<string> {
  const response = await open(request, clock);
  const body = await readBody(response, {
    maxBytes: maxTextBytes,
    error: () =>
      new AppError('invalid', `${redactedSource(request.url.href)} has more than ${maxTextBytes} bytes`),
  });
  return (
    isGzipEncoded(response, request) ? gunzipSync(body, { maxOutputLength: maxTextBytes }) : body
  ).toString('utf8');
}

async function open(request: HttpDownloadRequest, clock: Clock): Promise<HttpStream> {
  let { url, headers } = request;
  for (let redirects = 0; ; redirects++) {
    const response = await send({ ...request, url, headers }, clock);
    const status = response.statusCode ?? 0;
    const { location } = response.headers;
    // Other successful responses have no file. A partial one is what a job's own Range header asks for.
    if (status === 200 || status === 206) return response;
    response.destroy();
    if (!redirectStatuses.includes(status) || location === undefined) throw new HttpStatusError(url, status);
    if (redirects === maxRedirects)
      throw new AppError(
        'unavailable',
        `${redactedSource(request.url.href)} redirects more than ${maxRedirects} times`,
      );
    // Node decodes headers as Latin-1, so each such character is one byte of the URL.
    const escaped = location.replace(
      /[\x80-\xff]/g,
      (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`,
    );
    const next = URL.parse(escaped, url.href);
    if (!next || !/^https?:$/.test(next.protocol))
      throw new AppError(
        'invalid',
        `${redactedSource(url.href)} redirects to a URL that is not HTTP or HTTPS`,
      );
    if (url.protocol === 'https:' && next.protocol === 'http:')
      throw new AppError(
        'denied',
        `${redactedSource(url.href)} redirects to http: an unencrypted download could be tampered with`,
      );
    // The job's headers may hold tokens, so they are not sent to another origin.
    if (next.origin !== url.origin) headers = {};
    url = next;
  }
}

/** Checks the addresses that the connection will use, so that a name cannot resolve differently in between. */
export function checkedLookup(
  host: string,
  check: (address: string) => AppError | undefined,
): LookupFunction {
  return (hostname, options, callback) =>
    lookup(hostname, options, (error, found, family) => {
      if (hostname !== host) return callback(error, found, family);
      const addresses = Array.isArray(found) ? found.map(({ address }) => address) : [found];
      callback(error ?? addresses.map(check).find(Boolean) ?? null, found, family);
    });
}

/** Resolves with any response below 400. */
async function send(
  { url, headers, insecure, denied = addressCheck() }: HttpDownloadRequest,
  clock: Clock,
): Promise<HttpStream> {
  const peer = redactedSource(url.href);
  const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80));
  const check = (address: string): AppError | undefined => denied(address, port, peer);
  const denial = check(url.hostname.replace(/^\[|\]$/g, ''));
  if (denial) throw denial;
  const client = new OutboundClient({ peer, insecure, secrets: Object.values(headers) }, clock);
  const request = {
    url,
    headers: { accept: '*/*', ...headers },
    // The operator's proxy may be on the node itself.
    lookup: checkedLookup(url.hostname, check),
    accepts: (status: number) => status < 400,
  };
  return await retryOutbound(() => client.open(request), { clock }).catch((error: unknown) => {
    if (!(error instanceof OutboundError) || error.httpStatus === 0) throw error;
    throw new HttpStatusError(url, error.httpStatus, error.reason);
  });
}

function hintFor(status: number): string {
  if (status === 401 || status === 403) return ': check the credentials in headers or options';
  return status === 404 ? ': there is no such file' : '';
}

function textOf(error: unknown): string {
  const { code, message } = error as { readonly code?: string; readonly message?: string };
  return message !== undefined && message !== '' ? message : (code ?? String(error));
}
