// SPDX-License-Identifier: MPL-2.0
// Settings of a yamux session. The protocol's own values match Nomad's, and the others limit how much memory a peer can
// consume.

/** The flow control limits and timeouts of a yamux session. */
export interface YamuxLimits {
  /**
   * Maximum number of unread bytes that a peer may send on a yamux stream, fixed by the protocol's default. Beyond it,
   * the sender must wait.
   */
  readonly windowBytes: number;
  /** Maximum number of outgoing yamux streams that the peer has not acknowledged. Further opens wait. */
  readonly maxUnackedOpens: number;
  /** Maximum number of yamux streams that the peer may have open, one per blocking query. Further ones are reset. */
  readonly maxIncomingStreams: number;
  /** Maximum total number of received but unread bytes in a yamux session. The stream that exceeds it is reset. */
  readonly maxBufferedBytes: number;
  /**
   * Maximum number of bytes of yamux control replies, such as ping responses, that a peer may leave unread. Beyond it,
   * the session is closed.
   */
  readonly maxUnsentBytes: number;
  /**
   * Maximum size in bytes of the body of an outgoing yamux data frame. Larger writes are split. Smaller frames are
   * fairer between streams, and larger ones cost less.
   */
  readonly maxFrameBytes: number;
  /** Interval in milliseconds between keepalive pings on a yamux session. */
  readonly keepAliveMs: number;
  /** Timeout in milliseconds for the response to a yamux ping. After it, the ping fails. */
  readonly pingTimeoutMs: number;
  /** Timeout in milliseconds for a yamux session's transport to accept more bytes. After it, the session is closed. */
  readonly writeTimeoutMs: number;
  /** Timeout in milliseconds for a peer to acknowledge a new yamux stream. After it, the session is closed. */
  readonly openTimeoutMs: number;
  /**
   * Timeout in milliseconds for a peer to close its side of a half-closed yamux stream. After it, the stream is reset.
   */
  readonly closeTimeoutMs: number;
}

/** The default flow control limits and timeouts of a yamux session, which multiplexes RPC streams. */
export const defaultYamuxLimits: YamuxLimits = {
  windowBytes: 256 * 1024,
  maxUnackedOpens: 256,
  maxIncomingStreams: 4096,
  maxBufferedBytes: 64 * 1024 * 1024,
  maxUnsentBytes: 1024 * 1024,
  maxFrameBytes: 64 * 1024,
  keepAliveMs: 30_000,
  pingTimeoutMs: 10_000,
  writeTimeoutMs: 10_000,
  openTimeoutMs: 75_000,
  closeTimeoutMs: 300_000,
};
