// SPDX-License-Identifier: MPL-2.0
// The Random interface and its implementations. This is the only file that may use system randomness directly.

/** Loaded on first use, because most commands need no randomness. */
const crypto = (): typeof import('node:crypto') => process.getBuiltinModule('node:crypto');

/** Source of random values. It is injected so that tests and the simulator are reproducible. */
export interface Random {
  /** UUID v4 text. */
  uuid(): string;
  /** 0 <= x < 1 */
  float(): number;
  /** 0 <= x < bound, whole number */
  int(bound: number): number;
  bytes(count: number): Uint8Array;
}

const uuidBytes = 16;
/** Random bytes are fetched in bulk, because one call into the crypto library costs more than making an ID. */
const entropy = new Uint8Array(256 * uuidBytes);
let entropyAt = entropy.length;

function systemByte(): number {
  if (entropyAt === entropy.length) {
    crypto().randomFillSync(entropy);
    entropyAt = 0;
  }
  return entropy[entropyAt++] as number;
}

const hexDigits = Buffer.from('0123456789abcdef', 'latin1');
const uuidText = Buffer.alloc(36, '-');

/** Builds a UUID as a flat string. Node's `randomUUID` returns a rope that takes ten times the memory. */
function uuidOf(nextByte: () => number): string {
  let at = 0;
  for (let i = 0; i < uuidBytes; i++) {
    let byte = nextByte() & 0xff;
    if (i === 6) byte = (byte & 0x0f) | 0x40;
    else if (i === 8) byte = (byte & 0x3f) | 0x80;
    if (i === 4 || i === 6 || i === 8 || i === 10) at += 1;
    uuidText[at++] = hexDigits[byte >> 4] as number;
    uuidText[at++] = hexDigits[byte & 0x0f] as number;
  }
  return uuidText.toString('latin1');
}

/** The production source of random numbers, bytes and UUIDs. */
export const systemRandom: Random = {
  uuid: () => uuidOf(systemByte),
  float: () => Math.random(),
  int: (bound) => (bound <= 1 ? 0 : crypto().randomInt(bound)),
  bytes: (count) => crypto().randomBytes(count),
};

/** Returns a deterministic Random for tests, simulation and the scheduler's shuffles. Never use it for secrets. */
export function seededRandom(seed: number | string): Random {
  let state = typeof seed === 'number' ? seed >>> 0 : hash32(seed);
  // mulberry32
  const next = (): number => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = state;
    t = Math.imul(t ^ (t >>> 15), t | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return (t ^ (t >>> 14)) >>> 0;
  };
  const bytes = (count: number): Uint8Array => {
    const made = new Uint8Array(count);
    for (let i = 0; i < count; i++) made[i] = next();
    return made;
  };
  return {
    float: () => next() / 2 ** 32,
    int: (bound) => (bound <= 1 ? 0 : Math.floor((next() / 2 ** 32) * bound)),
    bytes,
    uuid: () => uuidOf(next),
  };
}

/** Pseudorandom bytes that depend only on seed and name. A change here would re-render the files of running tasks. */
export function seededBytes(seed: Uint8Array, name: string): (count: number) => Uint8Array {
  let calls = 0;
  return (count) => {
    calls += 1;
    const parts: Buffer[] = [];
    for (let at = 0; at < count; at += 32)
      parts.push(crypto().createHmac('sha256', seed).update(`${calls} ${at} ${name}`).digest());
    return Buffer.concat(parts).subarray(0, count);
  };
}

/** Returns a deterministic Random whose values can't be predicted without the key. */
export function keyedRandom(key: string): Random {
  const bytes = seededBytes(Buffer.from(key), '');
  const float = (): number => Buffer.from(bytes(6)).readUIntBE(0, 6) / 2 ** 48;
  return {
    float,
    int: (bound) => (bound <= 1 ? 0 : Math.floor(float() * bound)),
    bytes,
    uuid: () => {
      const source = bytes(uuidBytes).values();
      return uuidOf(() => source.next().value as number);
    },
  };
}

/** Returns the 32-bit FNV-1a hash of a string. */
export function hash32(text: string): number {
  let h = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) h = Math.imul(h ^ text.charCodeAt(i), 0x01000193);
  return h >>> 0;
}

/** Returns the items in random order. */
export function shuffled<T>(items: Iterable<T>, random: Pick<Random, 'int'>): T[] {
  const all = [...items];
  for (let i = all.length - 1; i > 0; i--) {
    const j = random.int(i + 1);
    [all[i], all[j]] = [all[j] as T, all[i] as T];
  }
  return all;
}
