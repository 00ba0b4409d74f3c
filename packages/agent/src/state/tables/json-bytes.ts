// SPDX-License-Identifier: MPL-2.0
// JSON written piece by piece as bytes, for rows that are stored a million times: no text is made that is thrown away at once.

/** Bytes kept between two rows. */
const keptBytes = 16 * 1024;
/** Up to so many characters a loop is quicker than a call that copies. */
const shortText = 32;
const [quote, backslash, comma] = [0x22, 0x5c, 0x2c];

/** Each value is followed by a comma, which the end of its list takes back. */
export class JsonBytes {
  #buffer = Buffer.allocUnsafeSlow(keptBytes);
  #at = 0;
  #lastNumber = 0.5;
  #lastText = '0.5';

  /** Forgets what was written, and begins a list. */
  begin(): void {
    this.#at = 0;
    this.open();
  }

  /** Ends that list; the bytes are the caller's. */
  finish(): Buffer {
    this.close();
    const bytes = Buffer.allocUnsafe(this.#at - 1);
    this.#buffer.copy(bytes, 0, 0, bytes.length);
    if (this.#buffer.length > keptBytes) this.#buffer = Buffer.allocUnsafeSlow(keptBytes);
    return bytes;
  }

  open(): void {
    this.#room(1);
    this.#buffer[this.#at++] = 0x5b;
  }

  close(): void {
    this.#room(2);
    if (this.#buffer[this.#at - 1] === comma) this.#at -= 1;
    this.#buffer[this.#at++] = 0x5d;
    this.#buffer[this.#at++] = comma;
  }

  text(text: string): void {
    const { length } = text;
    this.#room(length + 3);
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

  number(number: number): void {
    if (number >>> 0 === number) {
      this.#whole(number >>> 0);
      return;
    }
    // Finding the digits of a fraction is slow, and scores come several times in a row.
    if (number !== this.#lastNumber) this.#lastText = Number.isFinite(number) ? `${number}` : 'null';
    this.#lastNumber = number;
    this.encoded(this.#lastText);
  }

  #whole(number: number): void {
    let digits = 1;
    for (let power = 10; number >= power; power *= 10) digits += 1;
    this.#room(digits + 1);
    const buffer = this.#buffer;
    let rest = number;
    for (let at = this.#at + digits - 1; at >= this.#at; at--) {
      buffer[at] = 0x30 + (rest % 10);
      rest = (rest / 10) >>> 0;
    }
    this.#at += digits;
    buffer[this.#at++] = comma;
  }

  /** Anything that `JSON.stringify` takes. */
  value(value: unknown): void {
    this.encoded(JSON.stringify(value));
  }

  /** What is JSON already. */
  encoded(json: string): void {
    const { length } = json;
    this.#room(3 * length + 1);
    const buffer = this.#buffer;
    let at = this.#at;
    let done = 0;
    if (length <= shortText)
      for (; done < length && json.charCodeAt(done) < 0x80; done++) buffer[at + done] = json.charCodeAt(done);
    at += done === length ? length : buffer.write(json, at, 'utf8');
    buffer[at] = comma;
    this.#at = at + 1;
  }

  #room(bytes: number): void {
    if (this.#at + bytes <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafeSlow(2 * (this.#at + bytes));
    this.#buffer.copy(larger, 0, 0, this.#at);
    this.#buffer = larger;
  }
}
