// SPDX-License-Identifier: MPL-2.0
// Parses one HTTP/1.1 response of a backend. Like other proxies it accepts bare LF line ends and a repeated length, but
// nothing that leaves the end of the response in doubt. Irregular framing may be a miscount, so it ends the connection. Pure.

import type { IncomingHttpHeaders } from 'node:http';

/** Maximum size in bytes of the headers of a request or response through the ingress. Larger ones get 431 or 502, or an HTTP/2 stream error. */
export const maxIngressHeaderBytes = 64 * 1024;
/** Maximum number of informational responses and empty lines before a backend's final response. With more, the client gets 502. */
const maxInterimResponses = 16;

/** What a response parser reports, in this order. */
export interface ResponseEvents {
  onHead(status: number, headers: IncomingHttpHeaders, hasBody: boolean): void;
  onBody(chunk: Buffer): void;
  /** @param last the end of a body of known length, so that it can be sent together with the end of the response */
  onEnd(last: Buffer | undefined, trailers: IncomingHttpHeaders | undefined): void;
  /** Replaces all other events for a response with status 101. @param rest the first bytes of the new protocol */
  onSwitch(headers: IncomingHttpHeaders, rest: Buffer): void;
}

/** The headers of which only the first counts. */
const singular: ReadonlySet<string> = new Set(
  'age content-type date etag expires last-modified location retry-after server'.split(' '),
);
const forbidden = /[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]|\r(?!\n)/;
const fieldName = /^[a-z0-9!#$%&'*+.^_`|~-]+$/;
const statusLine = /^HTTP\/1\.[01] \d{3}[ \r\n]/;
const bareLineFeed = /(?<!\r)\n/;
const framingField = /^(content-length|transfer-encoding|(proxy-)?connection):/im;
const regularInterim = /^HTTP\/1\.1 [ -~]+\r\n([\w-]+:[\t -~]*\r\n)*\r\n$/;
const regularChunkSize = /^\w+(;[\w-]+(=[\w.-]+|="[ !#-[\]-~]*")?)*\r$/;
const lineFeed = 10;
const carriageReturn = 13;

const invalid = (what: string): Error => new Error(`the response has ${what}`);
const isBlank = (code: number): boolean => code === 32 || code === 9 || code === carriageReturn;

/** Returns the offset after the first empty line, or -1. @param searched the offset before which none ends */
function blockEnd(data: Buffer, from: number, searched: number): number {
  for (let at = Math.max(from, searched); at < data.length; at++) {
    if (data[at] !== lineFeed) continue;
    const start = at > from && data[at - 1] === carriageReturn ? at - 1 : at;
    if (start === from || data[start - 1] === lineFeed) return at + 1;
  }
  return -1;
}

/** Parses header lines that end with an empty one. */
function parseFields(text: string, from: number): IncomingHttpHeaders {
  if (forbidden.test(text)) throw invalid('a control character in its headers');
  const headers: Record<string, string | string[]> = {};
  for (let at = from, end = text.indexOf('\n', at); end < text.length - 1; end = text.indexOf('\n', at)) {
    const colon = text.indexOf(':', at);
    const name = colon < 0 || colon > end ? '' : text.slice(at, colon).toLowerCase();
    if (!fieldName.test(name)) throw invalid('an invalid header line');
    let first = colon + 1;
    let last = end;
    while (first < last && isBlank(text.charCodeAt(first))) first++;
    while (last > first && isBlank(text.charCodeAt(last - 1))) last--;
    const value = text.slice(first, last);
    at = end + 1;
    const known = Object.hasOwn(headers, name) ? headers[name] : undefined;
    // Browsers read one cookie or challenge per line.
    if (name === 'set-cookie' || name === 'www-authenticate') {
      if (Array.isArray(known)) known.push(value);
      else headers[name] = [value];
    } else if (known === undefined) headers[name] = value;
    else if (name === 'content-length') {
      if (known !== value) throw invalid('different lengths');
    } else if (!singular.has(name)) headers[name] = `${known}, ${value}`;
  }
  return headers as IncomingHttpHeaders;
}

function keepsAlive(isVersion11: boolean, headers: IncomingHttpHeaders): boolean {
  const { connection = '' } = headers;
  // A server that closes idle connections within a second would do so while the next request is on its way.
  if (/\btimeout=[01]\b/i.test(String(headers['keep-alive'] ?? ''))) return false;
  if (/\bclose\b/i.test(connection)) return false;
  // HTTP/1.0 has no chunks, so such a server may mean another end of the response (RFC 9112 6.1).
  return isVersion11 || (/\bkeep-alive\b/i.test(connection) && headers['transfer-encoding'] === undefined);
}

type State =
  | 'head'
  | 'length'
  | 'size'
  | 'chunk'
  | 'chunk end'
  | 'trailers'
  | 'until close'
  | 'switch'
  | 'done';

/** Turns the bytes of one HTTP/1.1 response into events. */
export class ResponseParser {
  readonly #events: ResponseEvents;
  readonly #isHead: boolean;
  #state: State = 'head';
  /** The start of a line or a block of lines whose end has not arrived. */
  #held: Buffer | undefined;
  /** The bytes that are left of the body or chunk. */
  #left = 0;
  #interim = 0;
  #last: Buffer | undefined;
  /** The trailers, or the headers of a switch of protocols. */
  #fields: IncomingHttpHeaders | undefined;
  /** Whether the connection can carry another request after this response. */
  isReusable = false;
  /** Whether all heads so far had the standard form. */
  #isRegular = true;

  /** @param isHead whether the request's method was HEAD */
  constructor(events: ResponseEvents, isHead: boolean) {
    this.#events = events;
    this.#isHead = isHead;
  }

  /** Takes the next bytes. It must not be called after the end of the response. @throws if they are invalid */
  push(received: Buffer): void {
    const data = this.#held ? Buffer.concat([this.#held, received]) : received;
    // A backend that sends its headers byte by byte must not have them searched from the start each time.
    const searched = this.#held?.length ?? 0;
    this.#held = undefined;
    let at = 0;
    while (at < data.length && !this.#isOver()) {
      const next = this.#step(data, at, searched);
      if (next >= 0) {
        at = next;
        continue;
      }
      if (data.length - at > maxIngressHeaderBytes) throw invalid('headers that are too large');
      this.#held = data.subarray(at);
      return;
    }
    if (at < data.length) this.isReusable = false;
    if (this.#state === 'switch') this.#events.onSwitch(this.#fields ?? {}, data.subarray(at));
    else if (this.#state === 'done') this.#events.onEnd(this.#last, this.#fields);
  }

  /** Takes the end of the connection. Returns whether that completes the response. */
  close(): boolean {
    if (this.#state !== 'until close') return false;
    this.#state = 'done';
    this.#events.onEnd(undefined, undefined);
    return true;
  }

  #isOver(): boolean {
    return this.#state === 'done' || this.#state === 'switch';
  }

  /** Consumes one part of the response. Returns the offset after it, or -1 if it is incomplete. */
  #step(data: Buffer, at: number, searched: number): number {
    const state = this.#state;
    if (state === 'head' || state === 'trailers') {
      const end = blockEnd(data, at, searched);
      if (end < 0) return -1;
      if (end - at > maxIngressHeaderBytes) throw invalid('headers that are too large');
      const text = data.toString('latin1', at, end);
      if (state === 'head') this.#onHead(text);
      else {
        if (text.length > 2) this.#fields = parseFields(text, 0);
        if (bareLineFeed.test(text) || framingField.test(text)) this.isReusable = false;
        // Clients reject a length among the trailers.
        delete this.#fields?.['content-length'];
        this.#state = 'done';
      }
      return end;
    }
    if (state === 'size' || state === 'chunk end') {
      const end = data.indexOf(lineFeed, Math.max(at, searched));
      if (end < 0) return -1;
      if (end - at > maxIngressHeaderBytes) throw invalid('headers that are too large');
      this.#onChunkLine(data.toString('latin1', at, end));
      return end + 1;
    }
    const end = Math.min(data.length, at + this.#left);
    const chunk = data.subarray(at, end);
    this.#left -= chunk.length;
    if (this.#left === 0) this.#state = state === 'chunk' ? 'chunk end' : 'done';
    if (this.#left === 0 && state === 'length') this.#last = chunk;
    else this.#events.onBody(chunk);
    return end;
  }

  #onChunkLine(line: string): void {
    if (this.#state === 'chunk end') {
      if (line !== '' && line !== '\r') throw invalid('a chunk that is longer than its size');
      if (line === '') this.isReusable = false;
      this.#state = 'size';
      return;
    }
    const size = /^([0-9a-f]{1,12})[ \t]*(;[^\r]*)?\r?$/i.exec(line)?.[1];
    if (size === undefined) throw invalid('an invalid chunk size');
    if (!regularChunkSize.test(line)) this.isReusable = false;
    this.#left = Number.parseInt(size, 16);
    this.#state = this.#left === 0 ? 'trailers' : 'chunk';
  }

  #onHead(text: string): void {
    const isEmpty = text === '\r\n' || text === '\n';
    if (!isEmpty && !statusLine.test(text)) throw invalid('no valid status line');
    if (bareLineFeed.test(text)) this.#isRegular = false;
    const status = isEmpty ? 100 : Number(text.slice(9, 12));
    if (status >= 100 && status < 200 && status !== 101) {
      if (++this.#interim > maxInterimResponses) throw invalid('too many informational responses');
      if (!isEmpty && (!regularInterim.test(text) || framingField.test(text))) this.#isRegular = false;
      return;
    }
    const headers = parseFields(text, text.indexOf('\n') + 1);
    if (status === 101) {
      this.#fields = headers;
      this.#state = 'switch';
      return;
    }
    const { 'content-length': length, 'transfer-encoding': coding } = headers;
    if (length !== undefined && !/^\d{1,15}$/.test(length)) throw invalid('an invalid length');
    if (coding !== undefined && (length !== undefined || coding.toLowerCase() !== 'chunked'))
      throw invalid('a transfer encoding beside a length, or other than chunked');
    this.#left = length === undefined ? Number.POSITIVE_INFINITY : Number(length);
    const hasBody = !this.#isHead && status !== 204 && status !== 304 && this.#left > 0;
    const isDelimited = !hasBody || coding !== undefined || length !== undefined;
    this.#state = !hasBody ? 'done' : !isDelimited ? 'until close' : coding === undefined ? 'length' : 'size';
    // A 204 that announces a body may still send it, and the next request would get that as its response.
    const mayHaveSurplus = status === 204 && (coding !== undefined || Number(length) > 0);
    if (status === 204) delete headers['content-length'];
    this.isReusable =
      this.#isRegular && isDelimited && !mayHaveSurplus && keepsAlive(text[7] === '1', headers);
    this.#events.onHead(status, headers, hasBody);
  }
}
