// SPDX-License-Identifier: MPL-2.0
// One accepted connection: reads its first byte and serves what follows.

import type { Duplex } from 'node:stream';
import type { TaskSet, Timer } from '#base';
import type { PeerIdentity } from '#pki';
import type { RpcContext } from '../context.ts';
import { type MessageLimits, selector } from '../limits.ts';
import type { NodeConnections } from '../node-connections.ts';
import { ByteBudget } from '../wire/byte-budget.ts';
import { MuxConnection, type SequenceNumbers } from '../wire/mux-connection.ts';
import type { YamuxLimits } from '../yamux/limits.ts';
import { YamuxSession } from '../yamux/session.ts';
import type { YamuxStream } from '../yamux/stream.ts';
import { CallCounter } from './call-counter.ts';
import type { ServeDependencies } from './serve-calls.ts';
import { type IncomingStream, serveStream } from './serve-stream.ts';

/** The timeouts and limits of one accepted RPC connection. */
export interface RpcConnectionOptions {
  /** Time to deliver the first byte. */
  readonly handshakeTimeoutMs: number;
  /** Maximum number of concurrent handlers on this connection. */
  readonly maxRunningCalls: number;
  readonly messages: MessageLimits;
  readonly yamux: Partial<YamuxLimits>;
}

/**
 * What one accepted RPC connection is served with: its transport, peer identity and TLS hooks, and the RPC handlers.
 */
export interface RpcConnectionDependencies extends Omit<ServeDependencies, 'running'> {
  readonly transport: Duplex;
  /** Set for a TLS connection. */
  readonly peer?: PeerIdentity;
  readonly tls?: {
    /** Whether plaintext RPCs are accepted. */
    readonly plainAllowed: () => boolean;
    /** Starts TLS on this transport, after its selector byte was read. Undefined if TLS is off. */
    readonly start: (() => void) | undefined;
    /** Starts TLS for the join channel. Undefined if this agent does not accept joins. */
    readonly join: (() => void) | undefined;
  };
  /** On the join channel, returns the TLS channel binding. */
  readonly binding?: () => Uint8Array;
  /** On the join channel, the IP address at which the connection arrived. */
  readonly localAddress?: string | undefined;
  /** IP address of the peer. */
  readonly remoteAddress: string;
  readonly tasks: TaskSet;
  readonly nodes: NodeConnections | undefined;
  readonly numbers: SequenceNumbers;
  /** Claims one of the places for raw streaming connections; false when none is left. */
  readonly claimStreaming: () => boolean;
}

/** First byte of a TLS record that holds a handshake message. */
const tlsRecord = 0x16;
/** First letters of HTTP's methods. */
const httpLetters = 'GPHDOCT';

const rejectionReasons: Readonly<Record<number, string>> = {
  [tlsRecord]: 'the peer started TLS without the RPC protocol byte; HTTPS uses a different port',
  [selector.streaming]: 'too many streaming connections',
  [selector.tls]: 'tls is not enabled on this agent',
  [selector.join]: 'this agent does not issue certificates to joining agents (tls.auto)',
  [selector.raft]: 'this agent does not use Raft',
};

/** One accepted RPC connection. It reads the protocol selector byte and serves the calls or streams that follow. */
export class RpcConnection {
  readonly #options: RpcConnectionOptions;
  readonly #dependencies: RpcConnectionDependencies;
  readonly #serving: ServeDependencies;
  readonly #budget: ByteBudget;
  readonly #remoteAddress: string;
  readonly #firstByteTimer: Timer;
  #session: YamuxSession | undefined;
  #draining = false;
  #boundNode: string | undefined;
  #unbind: (() => void) | undefined;

  constructor(options: RpcConnectionOptions, dependencies: RpcConnectionDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    const { router, clock, log, metrics, transport } = dependencies;
    this.#serving = { router, clock, log, metrics, running: new CallCounter(options.maxRunningCalls) };
    this.#budget = new ByteBudget(options.messages.maxPendingBytes);
    this.#remoteAddress = dependencies.remoteAddress;
    this.#firstByteTimer = clock.after(
      options.handshakeTimeoutMs,
      () => this.#reject('no first byte in time'),
      {
        unref: true,
      },
    );
    transport.on('error', this.#onError);
    transport.on('close', this.#onClose);
    transport.on('readable', this.#onReadable);
    transport.on('end', this.#onSilentEnd);
  }

  /** Stops accepting streams, and lets running calls finish. */
  drain(): void {
    this.#draining = true;
    this.#session?.goAway();
  }

  /** Handlers that run for this connection; 0 when it can be closed without harm. */
  get busy(): number {
    return this.#serving.running.running;
  }

  /** After `drain`, whether the peer may still send calls that it started before it was notified. */
  get mayBringMore(): boolean {
    return this.#session?.peerKnows === false;
  }

  destroy(): void {
    this.#session?.close();
    this.#dependencies.transport.destroy();
  }

  readonly #onReadable = (): void => {
    const { transport } = this.#dependencies;
    const first: unknown = transport.read(1);
    if (!(first instanceof Buffer)) return;
    this.#firstByteTimer.cancel();
    transport.removeListener('readable', this.#onReadable);
    transport.removeListener('end', this.#onSilentEnd);
    this.#dispatch(first[0] ?? -1);
  };

  /** The peer left without a first byte. */
  readonly #onSilentEnd = (): void => this.destroy();

  #dispatch(byte: number): void {
    const { tls, peer } = this.#dependencies;
    if (byte === selector.tls && tls?.start && !peer) {
      this.#release();
      tls.start();
    } else if (byte === selector.join && tls?.join) {
      this.#release();
      tls.join();
    } else if (peer || !tls || tls.plainAllowed()) this.#serveAs(byte);
    else this.#reject(explainByte(byte) ?? 'the peer uses plain RPC, but tls.rpc is enabled');
  }

  #serveAs(byte: number): void {
    if (byte === selector.multiplexV2) this.#multiplex('first-byte');
    else if (byte === selector.multiplex) this.#multiplex('calls');
    else if (byte === selector.rpc) this.#serve('calls');
    else if (byte === selector.streaming && this.#dependencies.claimStreaming()) this.#serve('streaming');
    else this.#reject(explainByte(byte) ?? `unknown protocol byte ${byte}`);
  }

  #serve(carries: 'calls' | 'streaming'): void {
    const { transport, tasks } = this.#dependencies;
    tasks.run('serve rpc connection', async () => {
      await serveStream(this.#incoming(transport, carries), this.#serving);
    });
  }

  #multiplex(carries: 'calls' | 'first-byte'): void {
    const { transport, clock, log } = this.#dependencies;
    this.#session = new YamuxSession(
      { role: 'server', limits: this.#options.yamux },
      { transport: transport, clock, log, onStream: (stream) => this.#serveStream(stream, carries) },
    );
    if (this.#draining) this.#session.goAway();
  }

  #serveStream(stream: YamuxStream, carries: 'calls' | 'first-byte'): void {
    this.#dependencies.tasks.run('serve rpc stream', async () => {
      const outcome = await serveStream(this.#incoming(stream, carries), this.#serving);
      if (outcome === 'unknown') this.#reject('unknown protocol byte on a stream');
    });
  }

  #incoming(stream: Duplex, carries: IncomingStream['carries']): IncomingStream {
    return {
      stream,
      carries,
      from: {
        origin: 'network' satisfies RpcContext['origin'],
        remoteAddress: this.#remoteAddress,
        localAddress: this.#dependencies.localAddress,
        ...(this.#dependencies.peer === undefined ? {} : { peer: this.#dependencies.peer }),
        ...(this.#dependencies.binding === undefined ? {} : { binding: this.#dependencies.binding }),
        bindNode: (nodeId) => this.#bind(nodeId),
        boundNode: () => this.#boundNode,
      },
      limits: this.#options.messages,
      budget: this.#budget,
    };
  }

  /** The first node wins: a connection belongs to one agent. */
  #bind(nodeId: string): void {
    const { nodes, clock, numbers } = this.#dependencies;
    const session = this.#session;
    if (!nodes || !session || this.#boundNode !== undefined || nodeId === '') return;
    this.#boundNode = nodeId;
    const caller = new MuxConnection(
      { maxIdleStreams: 0, limits: this.#options.messages, hop: false },
      { session, clock, numbers },
    );
    this.#unbind = nodes.bind(nodeId, caller, () => session.usable);
  }

  #reject(reason: string): void {
    const { log } = this.#dependencies;
    log.warn('rpc connection closed', { remote: this.#remoteAddress, reason });
    this.destroy();
  }

  readonly #onError = (error: Error): void => {
    this.#dependencies.log.debug('rpc connection failed', { remote: this.#remoteAddress, error });
  };

  /** Another one takes the transport. */
  #release(): void {
    const { transport } = this.#dependencies;
    transport.removeListener('close', this.#onClose);
    transport.removeListener('error', this.#onError);
  }

  readonly #onClose = (): void => {
    this.#firstByteTimer.cancel();
    this.#session?.close();
    this.#unbind?.();
    this.#unbind = undefined;
  };
}

function explainByte(byte: number): string | undefined {
  const letter = String.fromCharCode(byte);
  if (httpLetters.includes(letter)) return 'the peer sent HTTP to the RPC port; HTTP uses a different port';
  return rejectionReasons[byte];
}
