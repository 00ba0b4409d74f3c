// SPDX-License-Identifier: MPL-2.0
// An etcd lease. Keys bound to it exist for as long as it is renewed.

import type { Clock, Logger, Random } from '#base';
import { GrpcError, grpcStatus } from '#grpc';
import type { EtcdClient } from '../client/etcd-client.ts';
import { isTransientEtcdError } from '../client/etcd-errors.ts';
import { decodeTtl, encodeId, encodeLease } from '../wire/cluster.ts';

/** The etcd client, clock, random source and logger needed to acquire and renew an etcd lease. */
export interface LeaseDependencies {
  readonly client: EtcdClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Called when etcd is full and grants no lease. */
  readonly onOutOfSpace?: () => void;
}

/** Timeout in milliseconds for revoking an etcd lease. After it, the lease is left to expire. */
const revokeTimeoutMs = 2_000;
/**
 * How long a lease counts as held beyond its TTL while etcd doesn't respond, in milliseconds. It covers an election in etcd,
 * during which no lease expires. If it has expired after all, the holder's commits are fenced.
 */
const electionGraceMs = 2_000;

/** An etcd lease, with a local estimate of its expiry. */
export class Lease {
  readonly id: bigint;
  readonly #ttlSeconds: number;
  readonly #with: LeaseDependencies;
  #validUntilMs = 0;

  constructor(ttlSeconds: number, dependencies: LeaseDependencies) {
    this.#ttlSeconds = ttlSeconds;
    this.#with = dependencies;
    // 56 random bits: positive as a signed number, and unique.
    this.id = BigInt(`0x01${Buffer.from(dependencies.random.bytes(7)).toString('hex')}`);
  }

  /** Whether it is valid by the local clock. */
  get held(): boolean {
    return this.leftMs > 0;
  }

  get leftMs(): number {
    return Math.max(0, this.#validUntilMs - this.#with.clock.monotonicMs());
  }

  async grant(): Promise<void> {
    const sentMs = this.#with.clock.monotonicMs();
    const message = encodeLease({ ttlSeconds: this.#ttlSeconds, id: this.id });
    try {
      const answer = await this.#with.client.call('/etcdserverpb.Lease/LeaseGrant', message);
      this.#validUntilMs = sentMs + decodeTtl(answer) * 1000 + electionGraceMs;
    } catch (error) {
      // The first attempt succeeded, but its response was lost.
      if (
        !(error instanceof GrpcError) ||
        error.grpc !== grpcStatus.failedPrecondition ||
        isTransientEtcdError(error)
      )
        throw error;
      await this.renew();
    }
  }

  /** Renews the lease. Returns false if it has expired. */
  async renew(): Promise<boolean> {
    const { client, clock } = this.#with;
    const sentMs = clock.monotonicMs();
    const timeoutMs = (this.#ttlSeconds * 1000) / 2;
    const answer = await client.call('/etcdserverpb.Lease/LeaseKeepAlive', encodeId(this.id), {
      timeoutMs,
      attemptMs: timeoutMs / 3,
    });
    const ttl = decodeTtl(answer);
    this.#validUntilMs = ttl > 0 ? sentMs + ttl * 1000 + electionGraceMs : 0;
    return ttl > 0;
  }

  /** Revokes the lease. If that fails, it expires on its own. */
  async revoke(): Promise<void> {
    this.#validUntilMs = 0;
    await revokeLease(this.#with.client, this.id).catch((error: unknown) =>
      this.#with.log.debug('failed to revoke the lease: it will expire', { error }),
    );
  }
}

/** Revokes an etcd lease, unless it is already gone. */
async function revokeLease(client: EtcdClient, id: bigint): Promise<void> {
  try {
    await client.call('/etcdserverpb.Lease/LeaseRevoke', encodeId(id), { timeoutMs: revokeTimeoutMs });
  } catch (error) {
    if (!(error instanceof GrpcError) || error.grpc !== grpcStatus.notFound) throw error;
  }
}

/** Returns the whole seconds until an etcd lease expires, or -1 if it is gone. */
export async function secondsLeft(client: EtcdClient, id: bigint): Promise<number> {
  return decodeTtl(await client.call('/etcdserverpb.Lease/LeaseTimeToLive', encodeId(id)));
}
