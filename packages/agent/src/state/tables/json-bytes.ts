// SPDX-License-Identifier: MPL-2.0
// Writes JSON directly as bytes, which avoids temporary strings for rows that are stored a million times.

/** Size of the blocks into which rows are written back to back, in bytes. */
const blockBytes = 64 * 1024;
/** Number of objects whose encoded bytes are cached, since adjacent rows share most of them. */
const rememberedObjects = 32;
/** Up to this many characters, a loop is faster than a native copy. */
const shortText = 32;
const rememberedFractions = 1024;
const billion = 1e9;
/**
 * Upper bound of the integers that the JSON writer formats on its fast path. Below it, the number of billions fits in
 * 32 bits and multiplies back exactly.
 */
const maxSplit = 2 ** 32 * billion;
const quote = 0x22;
const backslash = 0x5c;
const comma = 0x2c;

/**
 * Incremental JSON writer into a byte buffer. It writes a comma after each value and removes the last one when a list
 * closes.
 */
export class JsonByteWriter {
  #buffer = Buffer.alloc(0);
  /** where the row begins */
  #start = 0;
  #at = 0;
  readonly #fractions = new Float64Array(rememberedFractions).fill(Number.NaN);
  readonly #textsOfFractions = new Array<string>(rememberedFractions).fill('');
  readonly #objects: object[] = [];
  readonly #bytesOfObjects: Uint8Array[] = [];
  #oldest = 0;

  /** Discards any unfinished row and begins a new top-level list. */
  begin(): void {
    // What was remembered of it stays as it is.
    this.#start = this.#at;
    this.open();
  }

  /** Closes the top-level list and returns its bytes, which the caller then owns. */
  finish(): Buffer {
    this.close();
    return this.#buffer.subarray(this.#start, this.#at - 1);
  }

  /** Writes an immutable object with `write`, or copies its bytes if it was written recently. */
  repeated<T extends object>(object: T, write: (object: T) => void): void {
    const bytes = this.#bytesOf(object);
    if (bytes) {
      this.#reserve(bytes.length + 1);
      this.#buffer.set(bytes, this.#at);
      this.#at += bytes.length;
      this.#buffer[this.#at++] = comma;
      return;
    }
    const before = this.#at - this.#start;
    write(object);
    const from = this.#start + before;
    this.#objects[this.#oldest] = object;
    this.#bytesOfObjects[this.#oldest] = new Uint8Array(this.#buffer.buffer, from, this.#at - 1 - from);
    this.#oldest = (this.#oldest + 1) % rememberedObjects;
  }

  #bytesOf(object: object): Uint8Array | undefined {
    const objects = this.#objects;
    for (let at = 0; at < objects.length; at++) if (objects[at] === object) return this.#bytesOfObjects[at];
    return undefined;
  }

  open(): void {
    this.#reserve(1);
    this.#buffer[this.#at++] = 0x5b;
  }

  close(): void {
    this.#reserve(2);
    if (this.#buffer[this.#at - 1] === comma) this.#at -= 1;
    this.#buffer[this.#at++] = 0x5d;
    this.#buffer[this.#at++] = comma;
  }

  text(text: string): void {
    const { length } = text;
    this.#reserve(length + 3);
    const buffer = this.#buffer;
    let at = this.#at;
    buffer[at++] = quote;
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i);
      if (code < 0x20 || code > 0x7e || code === quote || code === backslash) {
        this.value(text);
        return;
      }
      buffer[at++] = code;
    }
    buffer[at++] = quote;
    buffer[at++] = comma;
    this.#at = at;
  }

  /** Large whole numbers with all their digits, where `JSON.stringify` may end them with zeros: they are read as the same. */
  number(number: number): void {
    if (number >>> 0 === number) this.#digits(number >>> 0, 1);
    else if (Number.isInteger(number) && number > 0 && number < maxSplit) this.#large(number);
    else {
      this.encoded(this.#fractionText(number));
      return;
    }
    this.#buffer[this.#at++] = comma;
  }

  /** Times in nanoseconds: each is another one. */
  #large(number: number): void {
    let high = Math.floor(number / billion);
    if (high * billion > number) high -= 1;
    this.#digits(high, 1);
    this.#digits(number - high * billion, 9);
  }

  /** Formats a fraction through a cache, since formatting is slow and the same scores recur. */
  #fractionText(number: number): string {
    const place = (number * billion) & (rememberedFractions - 1);
    if (this.#fractions[place] !== number) {
      this.#fractions[place] = number;
      this.#textsOfFractions[place] = Number.isFinite(number) ? `${number}` : 'null';
    }
    return this.#textsOfFractions[place] as string;
  }

  /** Leaves room for a comma. */
  #digits(number: number, least: number): void {
    let digits = 1;
    for (let power = 10; number >= power || digits < least; power *= 10) digits += 1;
    this.#reserve(digits + 1);
    const buffer = this.#buffer;
    let rest = number >>> 0;
    for (let at = this.#at + digits - 1; at >= this.#at; at--) {
      buffer[at] = 0x30 + (rest % 10);
      rest = (rest / 10) >>> 0;
    }
    this.#at += digits;
  }

  /** Anything that `JSON.stringify` takes. */
  value(value: unknown): void {
    this.encoded(JSON.stringify(value));
  }

  /** Writes a string that is already JSON. */
  encoded(json: string): void {
    const { length } = json;
    this.#reserve(3 * length + 1);
    const buffer = this.#buffer;
    let at = this.#at;
    let done = 0;
    if (length <= shortText)
      for (; done < length && json.charCodeAt(done) < 0x80; done++) buffer[at + done] = json.charCodeAt(done);
    at += done === length ? length : buffer.write(json, at, 'utf8');
    buffer[at] = comma;
    this.#at = at + 1;
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#buffer.length) return;
    const written = this.#at - this.#start;
    const next = Buffer.allocUnsafeSlow(Math.max(blockBytes, 2 * (written + bytes)));
    this.#buffer.copy(next, 0, this.#start, this.#at);
    this.#buffer = next;
    this.#start = 0;
    this.#at = written;
  }
}
