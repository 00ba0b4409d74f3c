// SPDX-License-Identifier: MPL-2.0
// The audit sink that sends each line to the local syslog, in the RFC 3164 format that listeners on /dev/log expect:
// `<134>Jan  2 15:04:05 serai[123]: {…}`.

import type { Clock } from '#base';
import type { Sink } from './sink.ts';

/** Syslog facility codes by their name in the configuration. The code is part of a message's priority. */
export const syslogFacilities: Readonly<Record<string, number>> = {
  KERN: 0,
  USER: 1,
  MAIL: 2,
  DAEMON: 3,
  AUTH: 4,
  SYSLOG: 5,
  LPR: 6,
  NEWS: 7,
  UUCP: 8,
  CRON: 9,
  AUTHPRIV: 10,
  FTP: 11,
  LOCAL0: 16,
  LOCAL1: 17,
  LOCAL2: 18,
  LOCAL3: 19,
  LOCAL4: 20,
  LOCAL5: 21,
  LOCAL6: 22,
  LOCAL7: 23,
};
const informational = 6;

/** The facility, tag and process ID with which audit log lines are sent to syslog. */
export interface SyslogSinkOptions {
  readonly facility: string;
  /** The prefix of each message. */
  readonly tag: string;
  readonly pid: number;
}

/** A socket that sends datagrams to syslog. */
export interface MessageSocket {
  open(): Promise<void>;
  send(message: Uint8Array): Promise<void>;
  close(): Promise<void>;
}

/** An audit sink that sends each line to the local syslog. */
export class SyslogSink implements Sink {
  readonly name = 'syslog';
  readonly #options: SyslogSinkOptions;
  readonly #socket: MessageSocket;
  readonly #clock: Clock;
  /** The number of lines of the current batch that were already sent. */
  #sent = 0;

  constructor(
    options: SyslogSinkOptions,
    dependencies: { readonly socket: MessageSocket; readonly clock: Clock },
  ) {
    this.#options = options;
    this.#socket = dependencies.socket;
    this.#clock = dependencies.clock;
  }

  async open(): Promise<void> {
    await this.#socket.open();
  }

  async write(lines: readonly string[]): Promise<void> {
    const head = this.#head();
    const waiting = lines
      .slice(this.#sent)
      .map((line) => this.#socket.send(Buffer.from(head + line.trimEnd())));
    const results = await Promise.allSettled(waiting);
    // Everything after the first failure is resent. Sequence numbers reveal duplicates.
    const failed = results.findIndex(({ status }) => status === 'rejected');
    this.#sent = failed < 0 ? 0 : this.#sent + failed;
    const result = results[failed];
    if (result?.status === 'rejected') throw result.reason;
  }

  async sync(): Promise<void> {}
  async reopen(): Promise<void> {}

  async close(): Promise<void> {
    await this.#socket.close();
  }

  #head(): string {
    const { facility, tag, pid } = this.#options;
    const priority = (syslogFacilities[facility.toUpperCase()] ?? 0) * 8 + informational;
    return `<${priority}>${timeText(new Date(this.#clock.nowMs()))} ${tag}[${pid}]: `;
  }
}

const months = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];

/** `Jan  2 15:04:05`, in local time as listeners expect it. */
function timeText(date: Date): string {
  const two = (value: number): string => String(value).padStart(2, '0');
  const time = [date.getHours(), date.getMinutes(), date.getSeconds()].map(two).join(':');
  return `${months[date.getMonth()]} ${String(date.getDate()).padStart(2)} ${time}`;
}
