// SPDX-License-Identifier: MPL-2.0
// The log of a commit's build and release, which never has one of the project's values.

import { StringDecoder } from 'node:string_decoder';
import { stripVTControlCharacters } from 'node:util';

/** Maximum length in characters of a line of a build's output. A longer one is dropped. */
const maxBuildLineLength = 8_192;
/** Shorter values would match unrelated text. */
const shortestSecret = 4;

/** Passes text on in whole lines, so that a value is redacted even if it arrives in pieces. */
export class ReleaseLog {
  readonly #send: (text: string) => void;
  readonly #decoder = new StringDecoder('utf8');
  #secrets: readonly string[] = [];
  #partial = '';

  constructor(send: (text: string) => void) {
    this.#send = send;
  }

  /** Redacts each line of these values from now on, also in the encodings that builds commonly use. */
  conceal(values: readonly string[]): void {
    const forms = values
      .flatMap((value) => [value, ...value.split('\n')].map((each) => each.trim().toWellFormed()))
      .filter((each) => each.length >= shortestSecret)
      .flatMap((each) => [
        each,
        encodeURIComponent(each),
        JSON.stringify(each).slice(1, -1),
        Buffer.from(each)
          .toString('base64')
          .replace(/={1,2}$/, ''),
      ]);
    this.#secrets = [...new Set([...this.#secrets, ...forms])].sort((a, b) => b.length - a.length);
  }

  /** Returns text without the values, and without characters that would control a terminal. */
  redacted(text: string): string {
    let result = stripVTControlCharacters(text).replace(/[^\P{Cc}\n\t]/gu, '');
    for (const secret of this.#secrets) result = result.replaceAll(secret, '[redacted]');
    return result;
  }

  /** Adds a message, after any output that has not ended its line. */
  line(text: string): void {
    this.flush();
    this.#send(`${this.redacted(text)}\n`);
  }

  /** Adds a piece of a build's output. */
  write(chunk: Buffer | string): void {
    const lines = (this.#partial + this.#decoder.write(chunk)).split('\n');
    this.#partial = (lines.pop() ?? '').slice(0, maxBuildLineLength + 1);
    const shown = lines.map((each) => (each.length > maxBuildLineLength ? '[long line dropped]' : each));
    if (shown.length > 0) this.#send(`${this.redacted(shown.join('\n'))}\n`);
  }

  /** Ends the last line of a build's output. */
  flush(): void {
    if (this.#partial !== '') this.write('\n');
  }
}
