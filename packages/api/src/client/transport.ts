// SPDX-License-Identifier: MPL-2.0
// The transport interface through which the API client reaches an agent, implemented for Node and for browsers.

/** An AbortSignal, without needing the DOM's types. */
export interface CancelSignal {
  readonly aborted: boolean;
  readonly reason: unknown;
  addEventListener(type: 'abort', listener: () => void, options?: { once?: boolean }): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

/** An HTTP request as ApiClient passes it to its transport. */
export interface ApiRequest {
  readonly method: string;
  /** The percent-encoded path and query. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array | AsyncIterable<Uint8Array>;
  readonly signal?: CancelSignal;
}

/** An HTTP response whose body has not been read yet. Call exactly one of the body readers, or `close`. */
export interface ApiResponse {
  readonly status: number;
  /** Header names are lowercase. */
  readonly headers: Readonly<Record<string, string>>;
  text(): Promise<string>;
  chunks(): AsyncIterable<Uint8Array>;
  /** `chunks` decoded as UTF-8 across their borders. */
  textChunks(): AsyncIterable<string>;
  /** Gives the connection up. */
  close(): void;
}

/** Sends an HTTP request. It rejects only if no response arrives, not for an error status. */
export type ApiTransport = (request: ApiRequest) => Promise<ApiResponse>;
