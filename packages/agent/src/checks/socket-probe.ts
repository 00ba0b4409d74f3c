// SPDX-License-Identifier: MPL-2.0
// The TCP and UDP probes, which test whether something listens at an address.

import { createSocket } from 'node:dgram';
import { connect, isIPv6 } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { type CheckOutcome, type CheckTls, checkTlsOptions, type ProbeContext } from './probe.ts';

/** Milliseconds that a UDP probe waits for a refusal before it passes. */
const udpWaitMs = 500;

/** The host and port that a TCP or UDP health check connects to. */
export interface SocketTarget {
  /** The address as the output shows it. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/**
 * Runs a TCP health check, which passes if the address accepts a connection and, with `tls`, completes the handshake.
 */
export function probeTcp(
  { name, host, port, tls }: SocketTarget & { readonly tls?: CheckTls | undefined },
  { conventions, signal }: ProbeContext,
): Promise<CheckOutcome> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const socket = tls ? connectTls({ host, port, ...checkTlsOptions(tls) }) : connect({ host, port });
    const onAbort = (): void => {
      socket.destroy();
      reject(signal.reason);
    };
    signal.addEventListener('abort', onAbort, { once: true });
    socket.once('close', () => signal.removeEventListener('abort', onAbort));
    socket.once('error', reject);
    socket.once(tls ? 'secureConnect' : 'connect', () => {
      socket.destroy();
      resolve({ status: 'passing', output: conventions.text.tcp(name) });
    });
  });
}

/**
 * Runs a UDP health check, which sends a datagram and passes unless the host reports the port as closed. Only Consul
 * has this type.
 */
export function probeUdp(
  { name, host, port }: SocketTarget,
  { clock, signal }: ProbeContext,
): Promise<CheckOutcome> {
  return new Promise((resolve, reject) => {
    const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
    const end = (settle: () => void): void => {
      timer.cancel();
      signal.removeEventListener('abort', onAbort);
      socket.close();
      settle();
    };
    const pass = (): void => resolve({ status: 'passing', output: `UDP connect ${name}: Success` });
    const timer = clock.after(udpWaitMs, () => end(pass));
    const onAbort = (): void => end(() => reject(signal.reason));
    signal.addEventListener('abort', onAbort, { once: true });
    socket.once('error', (error) => end(() => reject(error)));
    socket.once('message', () => end(pass));
    socket.connect(port, host, () => socket.send('consul health check'));
  });
}
