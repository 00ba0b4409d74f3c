// SPDX-License-Identifier: MPL-2.0
// Removes a task's secrets from its events and log lines. Secrets get there when a job interpolates them into a command, an
// image name or a path, and an error message quotes the result.

import type { LogFields, Logger } from '#base';
import type { TaskEventDraft } from './task-events.ts';

/** Maximum length in characters of a task event's message or a log field. The rest is cut off. */
export const maxTaskMessage = 8_192;
/** Maximum number of characters of secrets remembered per task for redaction. The oldest are forgotten first. */
const maxRememberedSecrets = 512 * 1024;
/**
 * Maximum number of distinct secrets redacted individually in one message. A message with more is redacted entirely.
 */
const maxSecretsInMessage = 64;
/** Size charged per stored secret, in addition to its length. */
const entryOverhead = 64;
/** Shorter values would match unrelated text. */
const shortestSecret = 4;
/** A value is recognized by this many leading characters, so a message that truncated it is redacted too. */
const prefixLength = 16;
/** A value that may be part of an ordinary word by chance. Redacting it there would mangle the word, and give it away. */
const shortWord = /^[a-z]{1,7}$/;
const placeholder = '[redacted]';

/** Details that programs parse and that never contain a task's data. */
const fixedDetails = ['exit_code', 'signal', 'oom_killed', 'fails_task', 'start_delay', 'kill_timeout'];

/** Remembers a task's secret values and removes them from its task events and the agent's log lines about it. */
export class Redactor {
  /** Oldest first. */
  readonly #secrets = new Set<string>();
  readonly #publicText: () => string;
  #size = 0;

  /** @param publicText what readers of the events can see anyway, such as the job. Values that occur in it stay readable. */
  constructor(publicText: () => string) {
    this.#publicText = publicText;
  }

  add(values: Iterable<string>): void {
    for (const value of values) for (const form of formsOf(value)) this.#remember(form);
  }

  text(text: string): string {
    const shown = Math.min(text.length, maxTaskMessage);
    const hidden = this.#find(text.slice(0, shown + prefixLength));
    let result = '';
    for (let at = 0; hidden && at < shown; at++)
      result += hidden[at] ? (hidden[at - 1] ? '' : placeholder) : text[at];
    return (hidden ? result : text.slice(0, shown)) + (shown < text.length ? '…' : '');
  }

  event({ type, fields }: TaskEventDraft): TaskEventDraft {
    const details = Object.entries(fields.Details ?? {}).map(([key, value]) => [
      key,
      fixedDetails.includes(key) ? value : this.text(value),
    ]);
    return { type, fields: { ...this.#fields(fields), Details: Object.fromEntries(details) } };
  }

  /** Wraps a logger. Messages are constants, so only fields are redacted. */
  logger(log: Logger): Logger {
    const level =
      (name: 'trace' | 'info' | 'warn' | 'error') =>
      (message: string, fields: LogFields = {}): void =>
        log[name](message, this.#fields(fields));
    return {
      trace: level('trace'),
      debug: (message, fields = {}) =>
        log.debug(message, () => this.#fields(typeof fields === 'function' ? fields() : fields)),
      info: level('info'),
      warn: level('warn'),
      error: level('error'),
      child: (name, fields) => this.logger(log.child(name, fields)),
    };
  }

  #fields<T extends LogFields>(fields: T): T {
    const entries = Object.entries(fields).map(([key, field]) => {
      const value = field instanceof Error ? field.message : field;
      return [key, typeof value === 'string' ? this.text(value) : value];
    });
    return Object.fromEntries(entries) as T;
  }

  /** Marks the characters that belong to a secret; undefined if there are none. */
  #find(text: string): Uint8Array | undefined {
    const found = [...this.#secrets].filter((secret) => text.includes(secret.slice(0, prefixLength)));
    if (found.length === 0) return undefined;
    const hidden = new Uint8Array(text.length);
    if (found.length > maxSecretsInMessage) return hidden.fill(1);
    const publicText = this.#publicText();
    const certain = new Uint8Array(text.length);
    for (const secret of found.filter((each) => !publicText.includes(each))) {
      const prefix = secret.slice(0, prefixLength);
      for (let at = text.indexOf(prefix); at >= 0; ) {
        let length = prefix.length;
        while (length < secret.length && secret[length] === text[at + length]) length += 1;
        hidden.fill(1, at, at + length);
        if (!shortWord.test(secret)) certain.fill(1, at, at + length);
        at = text.indexOf(prefix, at + length);
      }
    }
    // Not where a value may follow a flag or an escape, as in `-psecret` or `\nsecret`.
    for (const { 0: word, index } of text.matchAll(/(?<![\w\\%[-])[A-Za-z]+(?!\w)/g)) {
      const range = [index, index + word.length] as const;
      if (hidden.subarray(...range).includes(0) && !certain.subarray(...range).includes(1))
        hidden.fill(0, ...range);
    }
    return hidden;
  }

  #remember(secret: string): void {
    if (secret.length < shortestSecret) return;
    if (!this.#secrets.delete(secret)) this.#size += secret.length + entryOverhead;
    // A copy, because a slice would keep the whole string that it was cut from in memory.
    this.#secrets.add(structuredClone(secret));
    for (const oldest of this.#secrets) {
      if (this.#size <= maxRememberedSecrets) return;
      this.#secrets.delete(oldest);
      this.#size -= oldest.length + entryOverhead;
    }
  }
}

/** A value as messages quote it: as it is, line by line, JSON-escaped once or twice, and URL-encoded. */
function formsOf(whole: string): ReadonlySet<string> {
  const value = whole.trim().slice(0, maxTaskMessage);
  const escaped = (text: string): string => JSON.stringify(text).slice(1, -1);
  const encoded = encodeURIComponent(value.toWellFormed());
  return new Set([value, ...value.split(/\r?\n/), escaped(value), escaped(escaped(value)), encoded]);
}
