// SPDX-License-Identifier: MPL-2.0
// A server's part of the cluster's audit log: it writes its own events, and keeps the log within its retention.

import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Conditions, fileSystemUsage, hourMs, SerialQueue, type Startable, type Timer } from '#base';
import type { AuditLogDependencies } from '../audit-log.ts';
import { SinkQueue } from '../sinks/sink-queue.ts';
import { type Gap, gapsOf, unwrittenText } from './coverage.ts';
import { dueToDrop, retentionCondition, retentionWarning } from './retention.ts';
import { knownEndOf, lastSegmentOf, type Segment } from './segment.ts';
import { EvidenceStore } from './store.ts';
import { SegmentWriter, type WriterOptions } from './writer.ts';

/** The directory of the cluster's audit log in a server's directory. */
export const evidenceDirectory = 'audit';
/**
 * Begins the name of a file that says since when events may be missing, until a segment says so. The file is empty, so that
 * it can be made on a full disk.
 */
const markerPrefix = 'unrecorded-since-';
/** The part of its file system that the log may use by default. */
const defaultDiskShare = 0.1;
/** Number of appends after which the retention is checked, besides every hour. */
const appendsPerCheck = 1_000;

/** The settings of a server's part of the audit log. */
export interface EvidenceLogOptions extends WriterOptions {
  readonly directory: string;
  readonly retentionMs: number;
  /** 0: a tenth of the file system. */
  readonly retentionBytes: number;
  /** Whether calls are rejected while events can't be written. */
  readonly enforced: boolean;
  /** Whether the server has run before. If the directory is new then, its past is unrecorded. */
  readonly hasRunBefore: boolean;
}

/** Notes in a log's directory, if there is one, that events from a time on are not recorded. */
export function markUnrecorded(directory: string, sinceMs: number): void {
  if (existsSync(directory))
    writeFileSync(join(directory, `${markerPrefix}${Math.floor(sinceMs)}`), '', { mode: 0o600 });
}

const markersIn = (directory: string): string[] =>
  readdirSync(directory).filter((name) => name.startsWith(markerPrefix));

/** Writes a server's events to its store, and deletes the segments that are due. */
export class EvidenceLog implements Startable {
  readonly store: EvidenceStore;
  readonly #options: EvidenceLogOptions;
  readonly #deps: AuditLogDependencies & { readonly conditions: Conditions };
  readonly #writer: SegmentWriter;
  readonly #queue: SinkQueue;
  readonly #checks = new SerialQueue();
  #checkedVersion = 0;
  /** Since when writes fail, in Unix milliseconds. */
  #failingSinceMs: number | undefined;
  #timer: Timer | undefined;

  constructor(options: EvidenceLogOptions, deps: AuditLogDependencies & { readonly conditions: Conditions }) {
    this.#options = options;
    this.#deps = deps;
    this.store = new EvidenceStore(options.directory, deps);
    this.#writer = new SegmentWriter(options, { ...deps, store: this.store });
    this.#queue = new SinkQueue(options, {
      ...deps,
      sink: this.#writer,
      onFailure: () => this.#onFailure(),
      onRecovery: (lost) => this.#onRecovery(lost),
    });
  }

  async start(): Promise<void> {
    const { directory, hasRunBefore } = this.#options;
    const isLate = hasRunBefore && !existsSync(directory);
    await this.store.scan();
    await this.#writer.open();
    if (isLate) markUnrecorded(directory, 0);

    const times = markersIn(directory).map((name) => Number(name.slice(markerPrefix.length)) || 0);
    if (times.length > 0) this.#writer.note({ unrecorded: { since_ms: Math.min(...times) } });
    await this.#beginSegment();
    await this.checkRetention();
    this.#timer = this.#deps.clock.every(hourMs, () => void this.checkRetention(), { unref: true });
  }

  async stop(): Promise<void> {
    this.#timer?.cancel();
    await this.#checks.settled();
    await this.#queue.close();
  }

  /** The reason why calls are currently rejected, or undefined. */
  get failureMessage(): string | undefined {
    return this.#queue.enforced ? this.#queue.failureMessage : undefined;
  }

  /** How long this server keeps events, in milliseconds, unless they outgrow their space. */
  get retentionMs(): number {
    return this.#options.retentionMs;
  }

  /** Segments that end at or before this time, in Unix milliseconds, are not worth copying. */
  get expiredMs(): number {
    return Math.max(this.#deps.clock.nowMs() - this.retentionMs, this.#writer.dropped?.until_ms ?? 0);
  }

  /** The events that this server holds in memory, or has dropped, because it can't write them. */
  get unwritten(): Gap | undefined {
    const sinceMs = this.#failingSinceMs;
    if (sinceMs === undefined) return undefined;
    const period = { sinceMs, untilMs: this.#deps.clock.nowMs() };
    return { ...period, server: this.#options.agent, cause: 'unrecorded', text: unwrittenText };
  }

  /** The periods that this server's copy lacks. */
  get gaps(): Gap[] {
    const copy = { segments: this.store.segments, dropped: this.#writer.dropped, expiredMs: this.expiredMs };
    return [...gapsOf(copy), ...(this.unwritten ? [this.unwritten] : [])];
  }

  /** @throws AppError `unavailable` if calls must be rejected, because events can't be written */
  requireWritable(): void {
    if (this.failureMessage !== undefined) throw this.#queue.rejection();
  }

  /** Queues an event as `formatDecision` returns it. If it is awaited and enforced, the result rejects unless it is written. */
  add(text: string, isAwaited: boolean): Promise<void> | undefined {
    this.checkRetentionIfGrown();
    if (isAwaited && this.#queue.enforced) return this.#queue.record(text, false);
    this.#queue.add(text);
    return undefined;
  }

  /** Resolves once every queued event has been tried. */
  flush(): Promise<void> {
    return this.#queue.flush();
  }

  /** Signs where the events of a server that has stopped end, since it may never do that itself. Never rejects. */
  async noteStopped(serverId: string): Promise<void> {
    const last = lastSegmentOf(this.store.segments, serverId);
    await this.#noteEnds(last ? [last] : []);
  }

  /** Reads the directory again. What has left it is a gap from now on, until another server supplies it. */
  async rescan(): Promise<void> {
    const before = this.store.segments;
    await this.store.scan();
    await this.#noteEnds(before.filter(({ start, size }) => (this.store.find(start.name)?.size ?? 0) < size));
  }

  async #noteEnds(segments: readonly Segment[]): Promise<void> {
    for (const segment of segments.toSorted((a, b) => a.endMs - b.endMs))
      this.#writer.noteEnd(knownEndOf(segment));
    if (segments.length > 0) await this.#beginSegment();
  }

  /** Checks the retention if the log has grown much since the last check. */
  checkRetentionIfGrown(): void {
    if (this.store.version - this.#checkedVersion >= appendsPerCheck) void this.checkRetention();
  }

  /** Deletes what is due, and raises or clears the warning about the disk. Never rejects. */
  checkRetention(): Promise<void> {
    this.#checkedVersion = this.store.version;
    return this.#checks
      .run(() => this.#applyRetention())
      .catch((error: unknown) => this.#deps.log.warn('the retention of the audit log failed', { error }));
  }

  async #applyRetention(): Promise<void> {
    const { directory, retentionMs: periodMs, retentionBytes } = this.#options;
    const { clock, conditions } = this.#deps;
    const disk = await fileSystemUsage(directory);
    const retention = { periodMs, maxBytes: retentionBytes || disk.size * defaultDiskShare };
    const nowMs = clock.nowMs();
    const wasWarned = conditions.list.some(({ id }) => id === retentionCondition);
    const warning = retentionWarning(this.store.segments, { ...retention, freeBytes: disk.available }, nowMs);
    if (warning) conditions.raise(warning);
    else conditions.clear(retentionCondition);

    // Nothing goes early in the check that first warns of it.
    const dropped = dueToDrop(
      this.store.segments,
      wasWarned ? retention : { periodMs, maxBytes: Infinity },
      nowMs,
    );
    if (!dropped) return;
    // The signed note comes first, so that the gap is never unexplained. On a full disk, it has to follow.
    const due = this.store.segments.filter(({ endMs }) => endMs <= dropped.until_ms);
    this.#writer.note({ dropped });
    await this.#beginSegment();
    for (const { start } of due) await this.store.remove(start.name);
  }

  /** Has the writer state its notes. That segment also shows the other servers that this one records. Never rejects. */
  async #beginSegment(): Promise<void> {
    const line = `{"created_at":"${this.#deps.clock.nowIso()}","event_type":"running"`;
    await this.#queue.record(line, true).then(
      () => this.#onDisk(() => this.#clearMarkers()),
      () => {},
    );
  }

  /** If the server stops before it can write again, the next run must know that events are lost. */
  #onFailure(): void {
    const { clock, onFailure } = this.#deps;
    const sinceMs = this.#writer.end?.end_ms ?? clock.nowMs();
    this.#failingSinceMs ??= sinceMs;
    this.#onDisk(() => markUnrecorded(this.#options.directory, sinceMs));
    onFailure?.();
  }

  #onRecovery(lost: number): void {
    const unrecorded = { since_ms: this.#failingSinceMs ?? 0 };
    this.#failingSinceMs = undefined;
    if (lost > 0) {
      this.#writer.note({ unrecorded });
      void this.#beginSegment();
    } else this.#onDisk(() => this.#clearMarkers());
  }

  #clearMarkers(): void {
    const { directory } = this.#options;
    if (this.#failingSinceMs === undefined)
      for (const name of markersIn(directory)) rmSync(join(directory, name));
  }

  #onDisk(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#deps.log.warn("the audit log's note of missing events was not updated", { error });
    }
  }
}
