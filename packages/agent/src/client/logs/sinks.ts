// SPDX-License-Identifier: MPL-2.0
// Sends task log lines to a syslog or OTLP receiver.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls';
import { AppError, type Clock, fetchHttp, HttpPool, systemCaCertificates } from '#base';
import { encodeOtlp, encodeSyslog, type ShippedLines } from './sink-formats.ts';
import type { LogSinkOptions } from './sink-options.ts';

/** Maximum size in bytes of an OTLP receiver's response. */
const maxResponseBytes = 64 * 1024;
/** Milliseconds for which a new syslog connection must stay open before its first batch counts as shipped. */
const syslogAcceptMs = 1_000;

const closedEarly =
  'the receiver closed a new connection; check that it expects TLS only for tls://, and requires no client certificate';

/** A connection to a receiver of task logs. */
export interface LogSink {
  /** Resolves with the number of lines that the receiver refused for good. Rejects if the batch should be sent again. */
  send(batch: ShippedLines, signal: AbortSignal): Promise<number>;
  close(): void;
}

/** Creates the sender for a `log_sink` block. It connects on first use. @throws if the CA file can't be read */
export function openLogSink(options: LogSinkOptions, clock: Clock): LogSink {
  const url = new URL(options.address);
  const secureContext = ['tls:', 'https:'].includes(url.protocol)
    ? createSecureContext({ ca: options.caFile ? readFileSync(options.caFile) : systemCaCertificates() })
    : undefined;
  return options.type === 'syslog'
    ? syslogSink(url, secureContext, clock)
    : otlpSink(url, secureContext, options);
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
        return 0;
      } finally {
        signal.removeEventListener('abort', close);
      }
    },
  };
}

function otlpSink(
  url: URL,
  secureContext: SecureContext | undefined,
  { authorization }: LogSinkOptions,
): LogSink {
  const connection = new HttpPool(secureContext ? { secureContext } : {});
  const target = url.pathname === '/' ? new URL('/v1/logs', url) : url;
  const limit = {
    maxBytes: maxResponseBytes,
    error: () => new AppError('limit', 'the response is too large'),
  };
  return {
    close: () => connection.close(),
    async send(batch, signal) {
      const headers = {
        'content-type': 'application/json',
        ...(authorization ? { authorization: authorization.reveal() } : {}),
      };
      const request = { target, method: 'POST', headers, body: encodeOtlp(batch), connection, signal };
      const { status, body } = await fetchHttp({ ...request, retryStale: true }, limit);
      // These concern the data, so sending it again can't help. Others, such as 401, pass once someone fixes them.
      if (status === 400 || status === 413) return batch.lines.length;
      if (status >= 300) throw new AppError('unavailable', `the receiver responded with status ${status}`);
      return Number(/"rejectedLogRecords"\s*:\s*"?(\d+)/.exec(body.toString())?.[1] ?? 0);
    },
  };
}
