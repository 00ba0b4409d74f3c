// SPDX-License-Identifier: MPL-2.0
// Nomad's RPC protocol: selector byte, yamux, msgpack-RPC, streaming calls, reverse calls over a client's connection,
// and the connection pool. Knows the shape of requests and replies but not their meaning, and must not know about the
// server or client modules. Everything runs on one event loop. Handlers may run concurrently, one per stream.

export * from './cache-refresher.ts';
export * from './caller.ts';
export * from './context.ts';
export { deadline } from './deadline.ts';
export * from './diagnostics/agent-diagnostics.ts';
export { monitorFrames } from './diagnostics/monitor-frames.ts';
export { defaultMessageLimits, defaultRpcPort, type MessageLimits, tlsSelector } from './limits.ts';
export * from './local/local-caller.ts';
export { closingAfter } from './local/local-stream.ts';
export * from './node-connections.ts';
export {
  ConnectionPool,
  type ConnectionPoolOptions,
  clientPool,
  serverPool,
} from './pool/connection-pool.ts';
export { type Dial, parseAddress, tcpDial } from './pool/dial.ts';
export { type JoinChannel, type JoinDialOptions, joinDial } from './pool/join-dial.ts';
export { localAddressTowards } from './pool/local-address.ts';
export { ServerList } from './pool/server-list.ts';
export { ServersCaller, type ServersCallerOptions } from './pool/servers-caller.ts';
export { secureDial } from './pool/tls-dial.ts';
export { Router } from './router.ts';
export { JoinLimiter, maxJoinConnections, maxJoinFailures } from './server/join-limiter.ts';
export { RpcListener, type RpcListenerOptions } from './server/rpc-listener.ts';
export { frameError, payloads } from './stream-failure.ts';
export {
  connectionError,
  connectionFailure,
  fromWireText,
  hasReason,
  serverStoppingError,
  toWireText,
} from './wire-error.ts';
export { defaultYamuxLimits, type YamuxLimits } from './yamux/limits.ts';
