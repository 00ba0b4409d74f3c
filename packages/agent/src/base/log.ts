// SPDX-License-Identifier: MPL-2.0
// Logger with levels, names and structured fields, in Nomad's two formats: text and JSON lines.

import { Secret } from './secret.ts';
import type { Clock } from './time/clock.ts';

/** The severity of a log entry, or a logger's threshold. `off` disables logging. */
export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'off';
/** The structured key-value fields of a log entry. */
export type LogFields = Readonly<Record<string, unknown>>;

/** A named, leveled logger with structured fields. */
export interface Logger {
  trace(message: string, fields?: LogFields): void;
  /** `fields` may be a function, which is called only if the line is written. */
  debug(message: string, fields?: LogFields | (() => LogFields)): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
  /** A logger whose name is `parent.name` and that adds the fields to each line. */
  child(name: string, fields?: LogFields): Logger;
}

/** One log message with its time, level, logger name and structured fields. */
export interface LogEntry {
  readonly timeMs: number;
  readonly level: LogLevel;
  readonly name: string;
  readonly message: string;
  readonly fields: LogFields;
}
/** Receives log entries, for example to write them to a file or a monitor stream. */
export type LogSink = (entry: LogEntry) => void;

const rank: Readonly<Record<LogLevel, number>> = { trace: 0, debug: 1, info: 2, warn: 3, error: 4, off: 5 };

/** Whether a line of this level is logged at the given threshold. */
export function isLevelEnabled(level: LogLevel, threshold: LogLevel): boolean {
  return rank[level] >= rank[threshold];
}

/** Creates named loggers and sends each log entry to all sinks. The level can be changed at run time by a reload. */
export class LogHub {
  level: LogLevel;
  readonly #clock: Clock;
  readonly #sinks = new Map<LogSink, LogLevel | undefined>();

  constructor(clock: Clock, level: LogLevel = 'info') {
    this.#clock = clock;
    this.level = level;
  }

  /** Adds a sink and returns a function that removes it. `level` overrides the hub's level for this sink. */
  addSink(sink: LogSink, level?: LogLevel): () => void {
    this.#sinks.set(sink, level);
    return () => this.#sinks.delete(sink);
  }

  logger(name: string, fields: LogFields = {}): Logger {
    const write =
      (level: LogLevel) =>
      (message: string, extra?: LogFields | (() => LogFields)): void =>
        this.#write({ level, name, message, fields }, extra);
    return {
      trace: write('trace'),
      debug: write('debug'),
      info: write('info'),
      warn: write('warn'),
      error: write('error'),
      child: (child, extra) => this.logger(name === '' ? child : `${name}.${child}`, { ...fields, ...extra }),
    };
  }

  #write(line: Omit<LogEntry, 'timeMs'>, extra: LogFields | (() => LogFields) | undefined): void {
    let entry: LogEntry | undefined;
    for (const [sink, own] of this.#sinks) {
      if (!isLevelEnabled(line.level, own ?? this.level)) continue;
      entry ??= {
        ...line,
        fields: { ...line.fields, ...(typeof extra === 'function' ? extra() : extra) },
        timeMs: this.#clock.nowMs(),
      };
      sink(entry);
    }
  }
}

/**
 * Formats a log entry as text: `2026-11-22T02:00:00.000Z [INFO]  client: message: key=value`, indented by four spaces.
 */
export function formatLogText(entry: LogEntry): string {
  const level = `[${entry.level.toUpperCase()}]`.padEnd(7);
  const name = entry.name === '' ? '' : `${entry.name}: `;
  const pairs = Object.entries(entry.fields).map(([key, value]) => `${key}=${textValue(value)}`);
  const tail = pairs.length > 0 ? `: ${pairs.join(' ')}` : '';
  return `    ${new Date(entry.timeMs).toISOString()} ${level} ${name}${entry.message}${tail}\n`;
}

/** Formats a log entry as one JSON line with Nomad's `@level`, `@message`, `@module` and `@timestamp` keys. */
export function formatLogJson(entry: LogEntry): string {
  const fields: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(entry.fields)) fields[key] = plain(value);
  return `${JSON.stringify({
    '@level': entry.level,
    '@message': entry.message,
    '@module': entry.name,
    '@timestamp': new Date(entry.timeMs).toISOString(),
    ...fields,
  })}\n`;
}

/** Maximum length in characters of a value in a log line. Longer ones are truncated. */
const maxValueLength = 4096;

function plain(value: unknown): unknown {
  if (value instanceof Error) return value.message;
  if (value instanceof Secret) return String(value);
  return value;
}

function textValue(value: unknown): string {
  const simple = plain(value);
  const text = typeof simple === 'string' ? simple : (JSON.stringify(simple) ?? String(simple));
  const cut = text.length > maxValueLength ? `${text.slice(0, maxValueLength)}…` : text;
  return /^[^\s"=\u0000-\u001f]+$/.test(cut) ? cut : JSON.stringify(cut);
}

/** A logger that discards all entries. */
export const nullLogger: Logger = {
  trace: () => {},
  debug: () => {},
  info: () => {},
  warn: () => {},
  error: () => {},
  child: () => nullLogger,
};
