// SPDX-License-Identifier: MPL-2.0
// Vivaldi network coordinates: from round-trip times to a few members, each member estimates its distance to all
// others.

import { encodeMsgpack, type Random } from '#base';
import { decodeBody, withType } from '../codec/messages.ts';
import { PacketError } from '../codec/packet-error.ts';
import { type Decoded, float, list, struct } from '../codec/shape.ts';

const payloadVersion = 1;
const dimensions = 8;
const errorMax = 1.5;
const errorWeight = 0.25;
const moveWeight = 0.25;
const adjustmentWindow = 20;
const heightMin = 1e-5;
const filterSamples = 3;
const gravity = 150;
const zeroDistance = 1e-6;
/**
 * Maximum round-trip time in seconds used for network coordinates. Longer samples are ignored as measurement errors.
 */
const maxRttSeconds = 10;
/**
 * Maximum number of gossip members whose recent round-trip times are kept for filtering. Samples of further members are
 * used unfiltered.
 */
const maxFiltered = 4096;

const shape = struct('Coordinate', { Vec: list(float), Error: float, Adjustment: float, Height: float });
/**
 * A gossip member's Vivaldi network coordinate, from which round-trip times are estimated. Distances are in seconds.
 */
export type Coordinate = Decoded<typeof shape>;

const origin = (): Coordinate => ({
  Vec: Array<number>(dimensions).fill(0),
  Error: errorMax,
  Adjustment: 0,
  Height: heightMin,
});

/** Maintains this member's Vivaldi network coordinate from measured round-trip times. */
export class Coordinates {
  readonly #random: Random;
  #own = origin();
  #payload: Buffer | undefined;
  readonly #adjustments: number[] = Array<number>(adjustmentWindow).fill(0);
  #adjustmentAt = 0;
  readonly #samples = new Map<string, number[]>();

  constructor(random: Random) {
    this.#random = random;
  }

  get own(): Coordinate {
    return this.#own;
  }

  /** Returns this member's encoded coordinate, which each ping ack carries. */
  payload(): Buffer {
    this.#payload ??= withType(payloadVersion, encodeMsgpack(shape, this.#own));
    return this.#payload;
  }

  /** Learns from one round trip. A payload that makes no sense is ignored. */
  observe(member: string, { rttMs, payload }: { rttMs: number; payload: Uint8Array | null }): void {
    const other = payload && coordinateOf(payload);
    const seconds = rttMs / 1000;
    if (!other || !(seconds >= 0) || seconds > maxRttSeconds) return;
    const rtt = Math.max(this.#filtered(member, seconds), zeroDistance);
    this.#move(other, rtt);
    this.#adjust(other, rtt);
    this.#pullToOrigin();
    if (!isSound(this.#own)) this.#own = origin();
    this.#payload = undefined;
  }

  forget(member: string): void {
    this.#samples.delete(member);
  }

  #filtered(member: string, seconds: number): number {
    const samples = [...(this.#samples.get(member) ?? []), seconds].slice(-filterSamples);
    if (this.#samples.size < maxFiltered || this.#samples.has(member)) this.#samples.set(member, samples);
    return [...samples].sort((a, b) => a - b)[samples.length >> 1] ?? seconds;
  }

  #move(other: Coordinate, rtt: number): void {
    const own = this.#own;
    const wrongness = Math.abs(distanceSeconds(own, other) - rtt) / rtt;
    const weight = own.Error / Math.max(own.Error + other.Error, zeroDistance);
    const error = errorWeight * weight * wrongness + own.Error * (1 - errorWeight * weight);
    const force = moveWeight * weight * (rtt - distanceSeconds(own, other));
    this.#own = { ...this.#push(own, other, force), Error: Math.min(error, errorMax) };
  }

  #adjust(other: Coordinate, rtt: number): void {
    this.#adjustments[this.#adjustmentAt] = rtt - rawDistance(this.#own, other);
    this.#adjustmentAt = (this.#adjustmentAt + 1) % adjustmentWindow;
    const sum = this.#adjustments.reduce((total, each) => total + each, 0);
    this.#own = { ...this.#own, Adjustment: sum / (2 * adjustmentWindow) };
  }

  /** Keeps the whole cloud from drifting away. */
  #pullToOrigin(): void {
    const center = { ...origin(), Height: heightMin };
    const distance = distanceSeconds(center, this.#own);
    this.#own = this.#push(this.#own, center, -1 * (distance / gravity) ** 2);
  }

  #push(own: Coordinate, other: Coordinate, force: number): Coordinate {
    const mine = own.Vec ?? [];
    const difference = mine.map((x, i) => x - (other.Vec?.[i] ?? 0));
    const length = Math.hypot(...difference);
    const far = length > zeroDistance;
    const direction = far ? difference.map((x) => x / length) : this.#anyDirection();
    const vec = mine.map((x, i) => x + (direction[i] ?? 0) * force);
    if (!far) return { ...own, Vec: vec };
    const height = ((own.Height + other.Height) * force) / length + own.Height;
    return { ...own, Vec: vec, Height: Math.max(height, heightMin) };
  }

  #anyDirection(): number[] {
    const raw = Array.from({ length: dimensions }, () => this.#random.float() - 0.5);
    const length = Math.hypot(...raw) || 1;
    return raw.map((x) => x / length);
  }
}

/** Estimates the round-trip time between two members' coordinates, in seconds. */
export function distanceSeconds(a: Coordinate, b: Coordinate): number {
  const raw = rawDistance(a, b);
  const adjusted = raw + a.Adjustment + b.Adjustment;
  return adjusted > 0 ? adjusted : raw;
}

function rawDistance(a: Coordinate, b: Coordinate): number {
  const between = (a.Vec ?? []).map((x, i) => x - (b.Vec?.[i] ?? 0));
  return Math.hypot(...between) + a.Height + b.Height;
}

function coordinateOf(payload: Uint8Array): Coordinate | undefined {
  if (payload[0] !== payloadVersion) return undefined;
  try {
    const coordinate = decodeBody(shape, payload.subarray(1));
    return isSound(coordinate) ? coordinate : undefined;
  } catch (error) {
    if (error instanceof PacketError) return undefined;
    throw error;
  }
}

function isSound({ Vec: vec, Error: error, Adjustment: adjustment, Height: height }: Coordinate): boolean {
  return vec?.length === dimensions && [...vec, error, adjustment, height].every(Number.isFinite);
}
