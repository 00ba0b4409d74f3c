// SPDX-License-Identifier: MPL-2.0
// Constants of the RPC protocol, and limits on how much memory a peer can consume.

/** Size and depth limits on the RPC messages that a peer may send. */
export interface MessageLimits {
  /**
   * Maximum size in bytes of one RPC request, reply or stream frame. Larger ones are rejected. A job can take a few
   * megabytes, and a list of all allocations more.
   */
  readonly maxMessageBytes: number;
  /** Maximum nesting depth of an RPC message. Deeper messages are rejected. */
  readonly maxDepth: number;
  /**
   * Maximum total size in bytes of incomplete or unhandled RPC messages on one connection. The stream that exceeds it
   * is closed.
   */
  readonly maxPendingBytes: number;
}

/** Default size and nesting limits for RPC messages. */
export const defaultMessageLimits: MessageLimits = {
  maxMessageBytes: 32 * 1024 * 1024,
  maxDepth: 100,
  maxPendingBytes: 64 * 1024 * 1024,
};

/**
 * Protocol selector: the value of the first byte of an RPC connection, or of a stream in a version 2 multiplexed
 * connection.
 */
export const selector = {
  rpc: 0x01,
  raft: 0x02,
  multiplex: 0x03,
  tls: 0x04,
  streaming: 0x05,
  multiplexV2: 0x06,
  /** 'J', Serai's own: TLS without a client certificate follows, and only what a joiner may call. */
  join: 0x4a,
} as const;

/** The first byte that selects TLS on the RPC port, for code that inspects the port's certificate. */
export const tlsSelector: number = selector.tls;

/** Default RPC port, used when an address has none. */
export const defaultRpcPort = 4647;

/** Interval in milliseconds between heartbeats in a log that is streamed as JSON. */
export const streamHeartbeatMs = 1_000;
