// SPDX-License-Identifier: MPL-2.0
// Sends task log lines to a syslog or OTLP receiver.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';
import {
  AppError,
  type Clock,
  cleanPeerText,
  type HttpResponse,
  OutboundClient,
  OutboundError,
  peerReasonOf,
  secureContextTrusting,
} from '#base';
import { decodeOtlpPartialSuccess, decodeOtlpStatus, encodeOtlpProtobuf } from './otlp-protobuf.ts';
import { encodeOtlpJson, encodeSyslog, type ShippedLines } from './sink-formats.ts';
import type { LogSinkOptions } from './sink-options.ts';

/** Maximum size in bytes of an OTLP receiver's response. */
const maxResponseBytes = 64 * 1024;
/** Milliseconds for which a new syslog connection must stay open before its first batch counts as shipped. */
const syslogAcceptMs = 1_000;

const closedEarly =
  'the receiver closed a new connection; check that it expects TLS only for tls://, and requires no client certificate';
const notOtlp =
  'its response is not an OTLP message, so nothing confirms their delivery; check the address and any proxy in between';

/** The lines of a batch that a receiver refused for good. */
export interface SinkRefusal {
  readonly lines: number;
  readonly reason: string;
}

/** A connection to a receiver of task logs. */
export interface LogSink {
  /** Resolves with what the receiver refused, if anything. Rejects if the batch should be sent again. */
  send(batch: ShippedLines, signal: AbortSignal): Promise<SinkRefusal | undefined>;
  close(): void;
}

/** Creates the sender for a `log_sink` block. It connects on first use. @throws if the CA file can't be read */
export function openLogSink(options: LogSinkOptions, clock: Clock): LogSink {
  const url = new URL(options.address);
  const isSecure = ['tls:', 'https:'].includes(url.protocol);
  const roots = isSecure && options.caFile ? [readFileSync(options.caFile, 'utf8')] : [];
  return options.type === 'syslog'
    ? syslogSink(url, isSecure ? secureContextTrusting(roots) : undefined, clock)
    : otlpSink(url, { ...options, roots }, clock);
}

function syslogSink(url: URL, secureContext: SecureContext | undefined, clock: Clock): LogSink {
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const address = { host, port: Number(url.port) };
  let socket: Socket | undefined;
  const close = (): void => void socket?.destroy();
  return {
    close,
    async send(batch, signal) {
      signal.addEventListener('abort', close);
      try {
        const isNew = !socket?.writable;
        if (!socket?.writable) {
          close();
          socket = secureContext
            ? connectTls({ ...address, secureContext, ...(isIP(host) ? {} : { servername: host }) })
            : connect(address);
          // An error between batches closes the socket, and the next batch connects again.
          socket.on('error', close).setKeepAlive(true, 30_000).resume();
          await once(socket, secureContext ? 'secureConnect' : 'connect', { signal });
        }
        const open = socket;
        await new Promise<void>((resolve, reject) => {
          open.write(encodeSyslog(batch), (error) => (error ? reject(error) : resolve()));
        });
        // Syslog has no acknowledgments, and a receiver rejects a client only after the first write has succeeded.
        if (isNew) await clock.sleep(syslogAcceptMs, signal);
        if (!open.writable)
          throw new AppError('unavailable', isNew ? closedEarly : 'the connection was closed');
        return undefined;
      } finally {
        signal.removeEventListener('abort', close);
      }
    },
  };
}

/** One of OTLP's encodings, with its content type. */
interface Encoding {
  readonly type: string;
  readonly encode: (batch: ShippedLines) => string | Uint8Array;
}

const protobuf: Encoding = { type: 'application/x-protobuf', encode: encodeOtlpProtobuf };
const json: Encoding = { type: 'application/json', encode: encodeOtlpJson };
const isProtobuf = ({ headers }: HttpResponse): boolean => /protobuf/.test(headers['content-type'] ?? '');

/** Whether a receiver may have failed because it doesn't know the request's encoding. */
const mayBeEncoding = (error: unknown): boolean =>
  error instanceof OutboundError &&
  ([400, 406, 415, 422, 500].includes(error.httpStatus) || (error.httpStatus === 0 && error.isTemporary));

function isJsonObject(text: string): boolean {
  try {
    JSON.parse(text);
    return text.trimStart().startsWith('{');
  } catch {
    return false;
  }
}

/** Reads a successful response, whatever its content type. Undefined if it is neither empty nor one of OTLP's. */
function partialSuccessOf({ body }: HttpResponse): SinkRefusal | undefined {
  const text = body.toString();
  if (text.trim() !== '' && !isJsonObject(text)) return decodeOtlpPartialSuccess(body);
  return {
    lines: Number(/"rejectedLogRecords"\s*:\s*"?(\d+)/.exec(text)?.[1] ?? 0),
    reason: /"errorMessage"\s*:\s*"((?:[^"\\]|\\.)*)"/.exec(text)?.[1] ?? '',
  };
}

/** Sends protobuf, which every OTLP receiver should take. If one fails on it but takes JSON, it gets JSON from then on. */
function otlpSink(
  base: URL,
  { authorization, roots }: LogSinkOptions & { readonly roots: readonly string[] },
  clock: Clock,
): LogSink {
  const reasonOf = (response: HttpResponse): string =>
    isProtobuf(response) ? decodeOtlpStatus(response.body) : peerReasonOf(response.body);
  const client = new OutboundClient(
    {
      peer: 'the receiver',
      roots,
      rootsAdvice: 'name its CA in ca_file',
      proxy: 'fallback',
      keepAlive: true,
      reasonOf,
    },
    clock,
  );
  const url = base.pathname === '/' ? new URL('/v1/logs', base) : base;
  let encodings: readonly [Encoding, Encoding] = [protobuf, json];
  const post = (
    { type, encode }: Encoding,
    batch: ShippedLines,
    signal: AbortSignal,
  ): Promise<HttpResponse> => {
    const headers = { 'content-type': type, ...(authorization && { authorization: authorization.reveal() }) };
    return client.send({ url, method: 'POST', headers, body: encode(batch), signal }, maxResponseBytes);
  };
  const postInEither = async (batch: ShippedLines, signal: AbortSignal): Promise<HttpResponse> => {
    const [usual, other] = encodings;
    try {
      return await post(usual, batch, signal);
    } catch (error) {
      if (!mayBeEncoding(error)) throw error;
      const response = await post(other, batch, signal).catch((second: unknown) => {
        // The second error counts if the first was only about the encoding, or if the receiver has become busy.
        const isUnsupported = error instanceof OutboundError && error.httpStatus === 415;
        throw mayBeEncoding(second) && !isUnsupported ? error : second;
      });
      encodings = [other, usual];
      return response;
    }
  };
  return {
    close: () => client.close(),
    async send(batch, signal) {
      // A receiver may quote what it rejects, and the reason is shown outside the task's namespace.
      const withoutLines = (text: string): string =>
        cleanPeerText(
          text,
          batch.lines.map((line) => line.text),
        );
      try {
        const result = partialSuccessOf(await postInEither(batch, signal));
        // OTLP retries no successful status, and the receiver may have stored the lines.
        if (!result) return { lines: batch.lines.length, reason: notOtlp };
        const { lines, reason } = result;
        return lines > 0
          ? { lines, reason: withoutLines(reason) || 'the receiver gave no reason' }
          : undefined;
      } catch (error) {
        if (!(error instanceof OutboundError)) throw error;
        const reason = withoutLines(error.message);
        // These concern the data, so sending it again can't help. Others, such as 401, pass once someone fixes them.
        if ([400, 413].includes(error.httpStatus)) return { lines: batch.lines.length, reason };
        throw new OutboundError(reason, error);
      }
    },
  };
}
