// SPDX-License-Identifier: MPL-2.0
// Compresses responses. Node runs the compressors in its thread pool.

import type { OutgoingHttpHeaders } from 'node:http';
import type { Transform } from 'node:stream';
import { constants, createBrotliCompress, createGzip } from 'node:zlib';
import { listOfLabel } from '../../routes/labels.ts';
import { addVary, type Compression, type Step, type StepInput } from './step.ts';

/** Maximum number of responses that an ingress process compresses at once. Further ones are sent as they are. */
export const maxCompressedResponses = 256;

/** The types that are compressed already, and gRPC, which has its own compression. */
const incompressible =
  /^(application\/(grpc|zip|gzip|x-gzip|zstd|x-xz|x-bzip2|x-7z)|image\/(?!svg|bmp|x-icon)|video\/|audio\/|font\/woff)/;

/** Returns the encoding that a client prefers, or of equal ones the first. */
function chooseEncoding(accepted: string, offered: readonly ('gzip' | 'br')[]): 'gzip' | 'br' | undefined {
  const weights = new Map(
    accepted.split(',', 16).map((each) => {
      const [name = '', weight = 'q=1'] = each.toLowerCase().replaceAll(' ', '').split(';');
      return [name, Number(weight.slice(2))] as const;
    }),
  );
  const weightOf = (name: string): number => weights.get(name) ?? weights.get('*') ?? 0;
  return offered.filter((name) => weightOf(name) > 0).sort((a, b) => weightOf(b) - weightOf(a))[0];
}

/** Marks a request's response for compression. */
export function compressStep({ options }: StepInput): Step {
  const offered = listOfLabel(options['encodings'] || 'gzip,br').filter(
    (name) => name === 'gzip' || name === 'br',
  );
  const typesOf = (option: string): string[] => listOfLabel(options[option]?.toLowerCase());
  const included = typesOf('includedcontenttypes');
  const excluded = typesOf('excludedcontenttypes');
  const isWanted = (type: string): boolean =>
    included.length > 0 ? included.includes(type) : !excluded.includes(type) && !incompressible.test(type);
  const minBytes = Number(options['minresponsebodybytes']) || 1_024;
  return (request) => {
    const encoding = chooseEncoding(String(request.exchange.headers['accept-encoding'] ?? ''), offered);
    request.compression = { encoding, minBytes, isWanted };
    return undefined;
  };
}

/** Returns the encoding for a response with a body, if it is to be compressed, and adds `Vary` if that depends on the client. */
export function encodingFor(
  { encoding, minBytes, isWanted }: Compression,
  status: number,
  headers: OutgoingHttpHeaders,
): 'gzip' | 'br' | undefined {
  const type = String(headers['content-type'] ?? '').split(';', 1)[0] ?? '';
  const isFixed =
    status === 101 ||
    status === 206 ||
    headers['content-encoding'] !== undefined ||
    String(headers['cache-control'] ?? '').includes('no-transform');
  if (isFixed || Number(headers['content-length']) < minBytes || !isWanted(type.trim().toLowerCase()))
    return undefined;
  addVary(headers, 'Accept-Encoding');
  return encoding;
}

/** Changes a response's headers for an encoding, and returns its compressor. That holds nothing back from a stream. */
export function startCompression(encoding: 'gzip' | 'br', headers: OutgoingHttpHeaders): Transform {
  headers['content-encoding'] = encoding;
  delete headers['content-length'];
  delete headers['accept-ranges'];
  const { etag } = headers;
  if (typeof etag === 'string' && etag.startsWith('"')) headers['etag'] = `W/${etag}`;
  if (encoding === 'gzip') return createGzip({ flush: constants.Z_SYNC_FLUSH });
  const params = { [constants.BROTLI_PARAM_QUALITY]: 4, [constants.BROTLI_PARAM_LGWIN]: 18 };
  return createBrotliCompress({ flush: constants.BROTLI_OPERATION_FLUSH, params });
}
