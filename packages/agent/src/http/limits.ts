// SPDX-License-Identifier: MPL-2.0
// The HTTP listener's limits. Request body limits are declared with the routes.

/**
 * Default maximum number of HTTP connections per IP address (`limits.http_max_conns_per_client`, 0 for no limit).
 * Further ones get a 429 and are closed.
 */
export const defaultMaxConnectionsPerClient = 100;
/** Maximum total number of connections to one HTTP listener. Further ones are closed when accepted. */
export const maxConnections = 16_384;
/** Maximum size in bytes of an HTTP request line and its headers. Larger requests get a 431. */
export const maxHeaderBytes = 64 * 1024;
/** Maximum number of header lines in an HTTP request. A request with more gets a 431. */
export const maxHeaderCount = 128;
/** Maximum number of parameters in a query string. Requests with more get a 400. */
export const maxQueryParameters = 256;
/**
 * Default timeout in milliseconds for an HTTPS handshake (`limits.https_handshake_timeout`). After it, the connection
 * is closed.
 */
export const defaultHandshakeTimeoutMs = 5_000;
/**
 * Timeout in milliseconds for an HTTP request's line and headers to arrive. After it, the connection is closed, which
 * stops slowloris attacks.
 */
export const headTimeoutMs = 10_000;
/**
 * Timeout in milliseconds for a JSON request body to arrive. After it, the request gets a 408 and the connection is
 * closed.
 */
export const bodyTimeoutMs = 60_000;
/**
 * Timeout in milliseconds for the next chunk of a streamed request body, such as a snapshot. After it, the request
 * fails.
 */
export const bodyIdleTimeoutMs = 60_000;
/** Timeout in milliseconds for an idle HTTP connection. After it, the connection is closed. */
export const keepAliveTimeoutMs = 120_000;
/**
 * Time in milliseconds for which a rejected request's body is read and discarded, so that the sender sees the response
 * before the connection closes.
 */
export const lingerMs = 2_000;
/** Timeout in milliseconds for a client to read more of a streamed response. After it, the connection is dropped. */
export const streamStallMs = 60_000;
/** Grace period in milliseconds for active HTTP connections at shutdown. After it, they are closed. */
export const stopGraceMs = 2_000;
interface ConcurrentCalls {
  /** Maximum number of concurrent HTTP reads on an agent, including blocking queries. Further ones get a 429. */
  readonly read: number;
  /** Maximum number of concurrent HTTP writes on an agent. Further ones get a 429. */
  readonly write: number;
  /** Maximum number of concurrent expensive HTTP requests on an agent, such as job submissions. Further ones get a 429. */
  readonly expensive: number;
  /** Maximum number of concurrent HTTP streams on an agent, such as logs and events. Further ones get a 429. */
  readonly stream: number;
}
/** Maximum number of concurrent HTTP requests for each class of route. */
export const maxConcurrentCalls: ConcurrentCalls = {
  read: 16_384,
  write: 1_024,
  expensive: 64,
  stream: 1_024,
};
/** Maximum size in bytes of the cache of encoded HTTP responses. The least recently used are evicted first. */
export const encodedCacheBytes = 32 * 1024 * 1024;
/**
 * Time in milliseconds after which an unread entry in the HTTP response cache may be evicted. It is evicted within
 * twice this time.
 */
export const cacheIdleMs = 10_000;
/** Maximum size in bytes of an HTTP response that is cached. Larger ones are not cached. */
export const maxCachedResponseBytes = 4 * 1024 * 1024;
/** Minimum size in bytes of an HTTP response that is compressed. Smaller ones are sent uncompressed. */
export const minCompressBytes = 1024;
/**
 * Maximum size in bytes of one WebSocket message. A larger one closes the socket with code 1009. Exec input arrives in
 * small chunks.
 */
export const maxSocketMessageBytes = 256 * 1024;
/** Maximum number of bytes buffered for a slow WebSocket reader. Beyond it, the sender waits. */
export const maxSocketBufferBytes = 256 * 1024;
/** Interval in milliseconds between WebSocket pings. A peer that has not responded by the next ping is disconnected. */
export const socketPingMs = 20_000;
/** Timeout in milliseconds for a WebSocket peer to acknowledge a close frame. After it, the connection is dropped. */
export const socketCloseMs = 1_000;
/** Maximum size in bytes of one static file of the web UI. Larger files are not served. */
export const maxUiFileBytes = 16 * 1024 * 1024;
/** Maximum number of objects and arrays in a JSON request body. Requests with more get a 413. */
export const maxJsonContainers = 250_000;
/**
 * Maximum number of pipelined requests waiting for an earlier response on their connection. Beyond it, the connection
 * is closed.
 */
export const maxPipelinedRequests = 256;
/**
 * Maximum number of requests with a large job that are decoded and handled concurrently. Further ones wait. Small jobs
 * never wait.
 */
export const maxLargeJobRequests = 1;
/**
 * Size in bytes of a job's version history above which an HTTP response that contains it counts against the limit on
 * concurrent large responses.
 */
export const largeHistoryBytes = 2 * 1024 * 1024;
/**
 * Maximum number of responses with a large job history that one listener encodes and sends concurrently. Further
 * requests get a 429.
 */
export const maxLargeResponses = 1;
