// SPDX-License-Identifier: MPL-2.0
// Verifies an audit log's hash chain and reports lines that were changed, removed or moved.

import type { KeyObject } from 'node:crypto';
import { decode, float, ptr, type Static, str, struct } from '@serai/api';
import { type ChainHead, type ChainLink, isSigned, keyId, readLink } from '../chain.ts';

/** The file and line number of an audit log line. */
export interface AuditLinePosition {
  readonly file: string;
  /** Starts at 1. */
  readonly line: number;
}

/** A problem that verification found at a line of the audit log. */
export interface Finding extends AuditLinePosition {
  readonly kind: 'changed' | 'removed' | 'moved' | 'foreign' | 'not signed' | 'other key' | 'lost';
  readonly text: string;
  /** Whether it indicates tampering. Otherwise it is informational. */
  readonly fault: boolean;
}

/** The result of verifying an audit log. */
export interface Verdict {
  readonly findings: readonly Finding[];
  readonly lines: number;
  /** The first and last lines read. */
  readonly first: number;
  readonly last: number;
  /** The last sequence number covered by a valid signature, or 0 if there is none. */
  readonly signedTo: number;
}

/** The public key, expected last line and active file that an audit log's hash chain is verified against. */
export interface VerifyOptions {
  /** The key to check signatures with. Without it, they are not checked. */
  readonly publicKey?: KeyObject | undefined;
  /** The head at the last seal, which reveals lines removed from the end. */
  readonly end?: ChainHead | undefined;
  /** The path of the active log file, which may be empty. */
  readonly current?: string | undefined;
}

interface Previous extends AuditLinePosition {
  readonly link: ChainLink;
}
/** A range of missing sequence numbers. */
interface Gap {
  readonly from: number;
  readonly to: number;
  /** The line that follows them. */
  readonly place: AuditLinePosition;
  readonly noticed: boolean;
  /** The numbers of the range that appear later in the log. */
  readonly moved: Set<number>;
}

/** Verifies an audit log's hash chain and signatures. It must receive the lines in file order. */
export class Verifier {
  readonly #options: VerifyOptions;
  readonly #keyId: string;
  readonly #findings: Finding[] = [];
  readonly #gaps: Gap[] = [];
  #previous: Previous | undefined;
  #lines = 0;
  #first = 0;
  #signedTo = 0;
  /** An incomplete line. The next line shows whether a restart explains it. */
  #torn: AuditLinePosition | undefined;

  constructor(options: VerifyOptions = {}) {
    this.#options = options;
    this.#keyId = options.publicKey ? keyId(options.publicKey) : '';
  }

  add(line: string, place: AuditLinePosition): void {
    if (line.trim() === '') return;
    this.#lines += 1;
    const read = readLink(line);
    if (!read) {
      this.#settleTorn();
      this.#torn = place;
      return;
    }
    const { link, whole } = read;
    const event = eventOf(line);
    // An agent that was killed in the middle of a line begins with a new one.
    if (this.#torn && whole && event?.event_type === 'start') {
      this.#note('lost', this.#torn, 'this line is incomplete: the agent stopped while writing it', false);
      this.#torn = undefined;
    }
    this.#settleTorn();
    if (!whole) this.#note('changed', place, `line ${link.seq} was changed`);
    if (!this.#follow(link, place, event)) return;
    if (whole && event?.event_type === 'seal') this.#checkSeal(link, place, event);
    this.#previous = { ...place, link };
  }

  finish(): Verdict {
    this.#settleTorn();
    for (const gap of this.#gaps) this.#settleGap(gap);
    const last = this.#previous?.link.seq ?? 0;
    const { end, current = '' } = this.#options;
    if (end && end.seq > last) {
      const gone = `${linesText(last + 1, end.seq)} missing`;
      if (this.#previous) this.#note('removed', this.#previous, `${gone} after this one, at the end`);
      else this.#note('removed', { file: current, line: 1 }, `${gone}: nothing is left`);
    }
    return {
      findings: this.#findings.sort((a, b) => (a.file === b.file ? a.line - b.line : 0)),
      lines: this.#lines,
      first: this.#first,
      last,
      signedTo: this.#signedTo,
    };
  }

  /** Checks a line against its predecessor. Returns false for a line that is out of order. */
  #follow(link: ChainLink, place: AuditLinePosition, event: LogEvent | undefined): boolean {
    const previous = this.#previous;
    if (!previous) {
      this.#first = link.seq;
      return true;
    }
    const before = previous.link;
    if (link.seq === before.seq + 1) {
      if (link.prev !== before.hash)
        this.#note(
          'changed',
          previous,
          `line ${before.seq} is not the one that line ${link.seq} was written after`,
        );
      return true;
    }
    if (link.seq > before.seq) {
      const noticed = event?.lost?.to === link.seq - 1;
      this.#gaps.push({ from: before.seq + 1, to: link.seq - 1, place, noticed, moved: new Set() });
      return true;
    }
    this.#gaps.find(({ from, to }) => from <= link.seq && link.seq <= to)?.moved.add(link.seq);
    this.#note('moved', place, `line ${link.seq} appears after line ${before.seq}`);
    return false;
  }

  #settleGap({ from, to, place, noticed, moved }: Gap): void {
    let start = from;
    for (const each of [...[...moved].sort((a, b) => a - b), to + 1]) {
      if (each > start) {
        const text = `${linesText(start, each - 1)} missing before this one`;
        this.#note('removed', place, noticed ? `${text}; the agent noticed it when it started` : text);
      }
      start = each + 1;
    }
  }

  #checkSeal(link: ChainLink, place: AuditLinePosition, event: LogEvent): void {
    const { publicKey } = this.#options;
    if (!publicKey) return;
    if (event.key_id !== this.#keyId) {
      this.#note('other key', place, `signed with the key ${event.key_id}, not with ${this.#keyId}`);
      return;
    }
    const head = { seq: link.seq - 1, hash: link.prev };
    if (isSigned(head, event.signature, publicKey)) this.#signedTo = head.seq;
    else
      this.#note(
        'not signed',
        place,
        `the signature does not match: the lines before line ${link.seq} were rewritten`,
      );
  }

  #settleTorn(): void {
    if (this.#torn) this.#note('foreign', this.#torn, 'this line is truncated or is not an audit log line');
    this.#torn = undefined;
  }

  #note(kind: Finding['kind'], { file, line }: AuditLinePosition, text: string, fault = true): void {
    this.#findings.push({ kind, file, line, text, fault });
  }
}

const LogEvent = struct('LogEvent', {
  event_type: str,
  key_id: str,
  signature: str,
  lost: ptr(struct('Lost', { to: float })),
});
type LogEvent = Static<typeof LogEvent>;

function eventOf(line: string): LogEvent | undefined {
  // Most lines are calls: these need not be read.
  if (!/^\{"created_at":"[^"]*","event_type":"(?:start|seal)"/.test(line)) return undefined;
  try {
    return decode(LogEvent, JSON.parse(line));
  } catch {
    return undefined;
  }
}

/** Numbers of the chain: they go on from file to file. */
function linesText(from: number, to: number): string {
  return from === to ? `line ${from} is` : `lines ${from} to ${to} are`;
}
