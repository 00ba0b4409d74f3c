// SPDX-License-Identifier: MPL-2.0
// An HTTP/1.1 connection from the ingress to a backend. Node's client builds two streams and a set of listeners for each
// request, and rejects responses that other proxies accept.

import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import { Writable } from 'node:stream';
import { type ResponseEvents, ResponseParser } from './response-parser.ts';

/** Receives the response to one request. Nothing follows `onEnd`, `onSwitch` or `onError`. */
export interface ResponseHandler extends Omit<ResponseEvents, 'onSwitch'> {
  /** Hands over the paused connection after a response with status 101. */
  onSwitch(headers: IncomingHttpHeaders, socket: Socket): void;
  /** @param isStale whether the connection had been idle, and nothing of the response arrived */
  onError(error: Error, isStale: boolean): void;
}

/** The parts of a request that precede its body. */
interface RequestHead {
  readonly method: string;
  readonly path: string;
  readonly authority: string;
  readonly headers: OutgoingHttpHeaders;
  readonly hasBody: boolean;
  /** The protocols to which the client asks to switch. */
  readonly upgrade: string | undefined;
}

/** The methods whose requests need no length if they have no body. */
const bodiless: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS', 'DELETE', 'TRACE']);
const invalidWord = /[^\x21-\x7e\x80-\xff]/;
const invalidValue = /[^\t\x20-\x7e\x80-\xff]/;

function field(name: string, value: string): string {
  if (invalidValue.test(value)) throw new Error(`the header ${name} has an invalid character`);
  return `${name}: ${value}\r\n`;
}

/** Serializes the head of a request. Its header names must be valid. @throws if a part could end its line */
export function requestHead({ method, path, authority, headers, hasBody, upgrade }: RequestHead): string {
  if (invalidWord.test(method) || invalidWord.test(path))
    throw new Error('the path has an invalid character');
  let head = `${method} ${path} HTTP/1.1\r\n${field('host', authority)}`;
  for (const name of Object.keys(headers)) {
    const value = headers[name];
    if (Array.isArray(value)) for (const each of value) head += field(name, each);
    else if (value !== undefined) head += field(name, String(value));
  }
  if (headers['content-length'] === undefined) {
    if (hasBody) head += 'transfer-encoding: chunked\r\n';
    else if (!bodiless.has(method)) head += 'content-length: 0\r\n';
  }
  if (upgrade !== undefined) head += `connection: upgrade\r\n${field('upgrade', upgrade)}`;
  return `${head}\r\n`;
}

/** Where a connection goes between two requests. */
export interface ConnectionPool {
  put(connection: Http1Connection): void;
  remove(connection: Http1Connection): void;
}

/** A connection to a backend that carries one HTTP/1.1 request at a time. */
export class Http1Connection implements ResponseEvents {
  readonly #socket: Socket;
  readonly #pool: ConnectionPool;
  /** Who uses the connection, until both the request and the response are complete. */
  #handler: ResponseHandler | undefined;
  /** Undefined once the response is complete. */
  #parser: ResponseParser | undefined;
  #isSending = false;
  #isReusable = false;
  #wasIdle = false;
  /** When it was last put into its pool, on the monotonic clock. */
  idleSinceMs = 0;

  constructor(socket: Socket, pool: ConnectionPool) {
    this.#socket = socket;
    this.#pool = pool;
    socket
      .on('data', this.#onData)
      .on('end', this.#onSocketEnd)
      .on('close', this.#onClose)
      .on('error', this.#fail);
    socket.resume();
  }

  /** Sends the head of a request. With `hasBody`, the request is complete once the stream from `body` has ended. */
  send(
    head: string,
    handler: ResponseHandler,
    { method, hasBody }: Pick<RequestHead, 'method' | 'hasBody'>,
  ): void {
    this.#handler = handler;
    this.#parser = new ResponseParser(this, method === 'HEAD');
    this.#isSending = hasBody;
    this.#socket.write(head, 'latin1');
  }

  /** Returns the stream that takes the body of the current request. It discards what a closed connection can't take. */
  body(isChunked: boolean): Writable {
    const socket = this.#socket;
    return new Writable({
      write: (chunk: Buffer, _, done) => {
        if (!socket.writable || chunk.length === 0) done();
        else if (!isChunked) socket.write(chunk, () => done());
        else {
          socket.cork();
          socket.write(`${chunk.length.toString(16)}\r\n`);
          socket.write(chunk);
          socket.write('\r\n', () => done());
          socket.uncork();
        }
      },
      final: (done) => {
        if (isChunked && socket.writable) socket.write('0\r\n\r\n');
        this.#isSending = false;
        if (!this.#parser) this.#release();
        done();
      },
    });
  }

  /** Stops or resumes the reading of a response, unless that is complete. */
  setFlowing(handler: ResponseHandler, isFlowing: boolean): void {
    if (this.#handler !== handler || !this.#parser) return;
    if (isFlowing) this.#socket.resume();
    else this.#socket.pause();
  }

  /** Closes the connection, unless the handler's request and response are complete. */
  cancel(handler: ResponseHandler): void {
    if (this.#handler === handler) this.destroy();
  }

  destroy(): void {
    this.#handler = undefined;
    this.#parser = undefined;
    this.#pool.remove(this);
    this.#socket.destroy();
  }

  onHead(status: number, headers: IncomingHttpHeaders, hasBody: boolean): void {
    this.#handler?.onHead(status, headers, hasBody);
  }

  onBody(chunk: Buffer): void {
    this.#handler?.onBody(chunk);
  }

  onEnd(last: Buffer | undefined, trailers: IncomingHttpHeaders | undefined): void {
    const handler = this.#handler;
    this.#isReusable = this.#parser?.isReusable === true;
    this.#parser = undefined;
    if (!this.#isSending) this.#release();
    handler?.onEnd(last, trailers);
  }

  onSwitch(headers: IncomingHttpHeaders, rest: Buffer): void {
    const socket = this.#socket;
    const handler = this.#handler;
    socket.pause().off('data', this.#onData).off('end', this.#onSocketEnd).off('close', this.#onClose);
    this.#handler = undefined;
    this.#parser = undefined;
    if (rest.length > 0) socket.unshift(rest);
    handler?.onSwitch(headers, socket);
  }

  #release(): void {
    if (!this.#handler || !this.#isReusable) {
      this.destroy();
      return;
    }
    this.#handler = undefined;
    this.#wasIdle = true;
    if (this.#socket.isPaused()) this.#socket.resume();
    this.#pool.put(this);
  }

  /** Bytes or a reset after a complete response cost only the connection. */
  readonly #fail = (error: Error): void => {
    const handler = this.#parser && this.#handler;
    this.destroy();
    handler?.onError(error, this.#wasIdle);
  };

  readonly #onData = (chunk: Buffer): void => {
    this.#wasIdle = false;
    try {
      if (this.#parser) this.#parser.push(chunk);
      else this.destroy();
    } catch (error) {
      this.#fail(error as Error);
    }
  };

  readonly #onSocketEnd = (): void => {
    if (!this.#parser?.close()) this.#onClose();
  };

  readonly #onClose = (): void => {
    this.#fail(Object.assign(new Error('the service closed the connection'), { code: 'ECONNRESET' }));
  };
}
