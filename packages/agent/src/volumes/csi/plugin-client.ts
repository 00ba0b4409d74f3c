// SPDX-License-Identifier: MPL-2.0
// The gRPC client for a CSI plugin. CSI calls are idempotent, so they are retried while the plugin is busy.

import { AppError, type Backoff, backoffMs, type Clock, type ErrorCode } from '#base';
import {
  decodeMessage,
  encodeMessage,
  GrpcError,
  GrpcSession,
  grpcStatus,
  type MessageSchema,
  type MessageValue,
} from '#grpc';
import type { CsiMethod, CsiWireCapability } from './messages.ts';

/** The ID and socket of a CSI plugin. */
export interface CsiPluginAddress {
  /** The ID from the job's `csi_plugin` block. */
  readonly id: string;
  /** Absolute path of the plugin's socket. */
  readonly socket: string;
}

/** Timeout in milliseconds for connecting to a CSI plugin. After it, the attempt fails. */
const connectTimeoutMs = 5_000;
/** Timeout in milliseconds for a CSI plugin to respond to a request about itself. After it, the call fails. */
const queryTimeoutMs = 10_000;
/**
 * Timeout in milliseconds for all attempts at one CSI volume operation, since storage can be slow. After it, the
 * operation fails.
 */
const workTimeoutMs = 120_000;
const retryBackoff: Backoff = { minMs: 250, maxMs: 4_000 };
/** Maximum size in bytes of a CSI plugin's response. Larger ones fail the call. */
const maxAnswerBytes = 4 * 1024 * 1024;
/** Maximum size in bytes of a CSI plugin's socket path, which is the kernel's limit. Longer paths are an error. */
const maxSocketPathBytes = 107;
/** Maximum length in characters of a CSI plugin's message when it is quoted in an error. Longer ones are truncated. */
const maxPluginMessageLength = 500;

const codes: Readonly<Record<number, ErrorCode>> = {
  [grpcStatus.invalidArgument]: 'invalid',
  [grpcStatus.notFound]: 'not-found',
  [grpcStatus.alreadyExists]: 'conflict',
  [grpcStatus.failedPrecondition]: 'conflict',
  [grpcStatus.aborted]: 'unavailable',
  [grpcStatus.outOfRange]: 'invalid',
  [grpcStatus.resourceExhausted]: 'limit',
  [grpcStatus.unavailable]: 'unavailable',
  [grpcStatus.deadlineExceeded]: 'timeout',
  [grpcStatus.canceled]: 'canceled',
  [grpcStatus.unimplemented]: 'unsupported',
  [grpcStatus.permissionDenied]: 'denied',
  [grpcStatus.unauthenticated]: 'denied',
};

/** Statuses that mean that the plugin is busy with the same volume, or still starting. */
const retryableStatuses: readonly number[] = [grpcStatus.aborted, grpcStatus.unavailable];

/** A gRPC client for one CSI plugin. Its errors name the plugin and have secrets redacted. */
export class CsiPluginClient {
  readonly address: CsiPluginAddress;
  readonly #clock: Clock;
  #session: Promise<GrpcSession> | undefined;

  constructor(address: CsiPluginAddress, clock: Clock) {
    this.address = address;
    this.#clock = clock;
  }

  close(): void {
    const session = this.#session;
    this.#session = undefined;
    session?.then((open) => open.close()).catch(() => {});
  }

  /** Calls a method that takes no arguments, without retries. @throws AppError */
  async ask<Q extends MessageSchema, A extends MessageSchema>(
    method: CsiMethod<Q, A>,
    signal?: AbortSignal,
  ): Promise<MessageValue<A>> {
    try {
      return await this.#once(method, {} as Partial<MessageValue<Q>>, { timeoutMs: queryTimeoutMs, signal });
    } catch (error) {
      throw this.#toPluginError(method, error, {});
    }
  }

  /** Calls a volume operation, retrying while the plugin is busy. @throws AppError that names the plugin and method */
  async work<Q extends MessageSchema, A extends MessageSchema>(
    method: CsiMethod<Q, A>,
    request: Partial<MessageValue<Q>>,
    signal?: AbortSignal,
  ): Promise<MessageValue<A>> {
    const endMs = this.#clock.monotonicMs() + workTimeoutMs;
    for (let attempt = 0; ; attempt++) {
      try {
        const timeoutMs = Math.max(1, endMs - this.#clock.monotonicMs());
        return await this.#once(method, request, { timeoutMs, signal });
      } catch (error) {
        const delayMs = backoffMs(retryBackoff, attempt);
        const mayHelp = error instanceof GrpcError && retryableStatuses.includes(error.grpc);
        if (!mayHelp || signal?.aborted || this.#clock.monotonicMs() + delayMs >= endMs)
          throw this.#toPluginError(method, error, request);
        await this.#clock.sleep(delayMs, signal);
      }
    }
  }

  async #once<Q extends MessageSchema, A extends MessageSchema>(
    { service, name, request: shape, answer }: CsiMethod<Q, A>,
    request: Partial<MessageValue<Q>>,
    { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: AbortSignal | undefined },
  ): Promise<MessageValue<A>> {
    const session = await this.#connected();
    const path = `/csi.v1.${service}/${name}`;
    const limits = { timeoutMs, ...(signal ? { signal } : {}) };
    return decodeMessage(answer, await session.call(path, encodeMessage(shape, request), limits));
  }

  async #connected(): Promise<GrpcSession> {
    const known = await this.#session?.catch(() => undefined);
    if (known?.usable) return known;
    const { socket } = this.address;
    if (Buffer.byteLength(socket) > maxSocketPathBytes)
      throw new AppError(
        'invalid',
        `the path of its socket is too long for this system (${maxSocketPathBytes} bytes): ${socket}. Choose a shorter data_dir`,
      );
    this.#session = GrpcSession.connect(
      {
        peer: 'the plugin',
        endpoint: `unix:${socket}`,
        tls: undefined,
        connectTimeoutMs,
        pings: false,
        maxMessageBytes: maxAnswerBytes,
      },
      this.#clock,
    );
    return await this.#session;
  }

  #toPluginError({ name }: CsiMethod, error: unknown, request: object): AppError {
    const { message, code } = AppError.from(error);
    const said = sanitizePluginMessage(withoutSecrets(message, request));
    const because = error instanceof GrpcError ? (codes[error.grpc] ?? 'internal') : code;
    return new AppError(because, `CSI plugin "${this.address.id}": ${name} failed: ${said}`);
  }
}

/** Redacts the request's secrets from an error message. Plugins often quote the failed command, password included. */
function withoutSecrets(said: string, request: object): string {
  const { secrets = {}, capability } = request as {
    readonly secrets?: Readonly<Record<string, string>>;
    readonly capability?: CsiWireCapability;
  };
  const flags = (capability?.mount?.mountFlags ?? []).flatMap((flag) => {
    const [, value = ''] = /(?:pass|secret|key|token|cred)[^=]{0,100}=(.*)/i.exec(flag) ?? [];
    return value;
  });
  return [...Object.values(secrets), ...flags]
    .filter((secret) => secret !== '')
    .sort((a, b) => b.length - a.length)
    .reduce((text, secret) => text.replaceAll(secret, '[redacted]'), said);
}

/** Makes a CSI plugin's message safe to display: one line of bounded length without control characters. */
export function sanitizePluginMessage(said: string): string {
  const line = said.replace(/[\p{Cc}\p{Cf}\s]+/gu, ' ').trim();
  return line.length > maxPluginMessageLength ? `${line.slice(0, maxPluginMessageLength)}…` : line;
}
