// SPDX-License-Identifier: MPL-2.0
// Builds the audit log from the `audit` block.

import { join, resolve } from 'node:path';
import {
  type AuditFilter,
  AuditLog,
  type AuditLogDependencies,
  type AuditSink,
  FileSink,
  StreamSink,
  SyslogSink,
} from '#audit';
import { AppError, dayMs } from '#base';
import type { CompiledConfig } from '#config';
import { DatagramSocket } from '#supervisor';

/** One destination of the audit log: a file, syslog or standard output. */
interface AuditSinkOptions {
  readonly type: string;
  /** Rejects requests that cannot be recorded. */
  readonly enforced: boolean;
  /** Absolute path, for a file sink. */
  readonly path: string;
  readonly mode: number;
  readonly rotateBytes: number;
  readonly rotateMs: number;
  readonly maxFiles: number;
  /** For a syslog sink. */
  readonly facility: string;
  readonly socket: string;
}

/** The sinks and filters of the audit log. */
export interface AuditOptions {
  readonly sinks: readonly AuditSinkOptions[];
  readonly filters: readonly AuditFilter[];
  readonly onlyEvidence: boolean;
  /** For a server's copy of the cluster's audit log. */
  readonly retentionMs: number;
  readonly retentionBytes: number;
}

/**
 * Returns the audit log's options, or null if it is disabled. Without a configured sink, it writes one file under the
 * data directory.
 */
export function auditOptions({ audit }: CompiledConfig, dataDir: string): AuditOptions | null {
  if (!audit.enabled) return null;
  const usual = join(auditDirectory(dataDir), 'audit.log');
  const sinks = Object.values(audit.sink).map((sink): AuditSinkOptions => {
    // Syslog does not confirm delivery, so enforcement must be requested explicitly.
    const delivery = sink.deliveryGuarantee || (sink.type === 'syslog' ? 'best-effort' : 'enforced');
    return {
      type: sink.type,
      enforced: delivery === 'enforced',
      path: sink.path === '' ? usual : resolve(sink.path),
      mode: Number.parseInt(sink.mode, 8),
      rotateBytes: sink.rotateBytes,
      rotateMs: sink.rotateDurationMs,
      maxFiles: sink.rotateMaxFiles,
      facility: sink.facility,
      socket: sink.socket || '/dev/log',
    };
  });
  const files = sinks.filter(({ type }) => type === 'file').map(({ path }) => path);
  const twice = files.find((path, at) => files.indexOf(path) !== at);
  if (twice !== undefined) throw new AppError('invalid', `two sinks of the audit block write to ${twice}`);
  return {
    sinks: sinks.length > 0 ? sinks : [{ ...defaultSink, path: usual }],
    filters: Object.values(audit.filter).map(({ endpoints, stages, operations }) => ({
      endpoints,
      stages,
      operations,
    })),
    onlyEvidence: audit.requests === 'evidence',
    retentionMs: audit.retentionMs,
    retentionBytes: audit.retentionBytes,
  };
}

const defaultSink: AuditSinkOptions = {
  type: 'file',
  enforced: true,
  path: '',
  mode: 0o600,
  rotateBytes: 0,
  rotateMs: dayMs,
  maxFiles: 0,
  facility: '',
  socket: '',
};

/** Returns the directory of the audit log and its signing key. */
export function auditDirectory(dataDir: string): string {
  return join(dataDir, 'audit');
}

/** Creates the audit log with its sinks. The caller starts it. */
export function makeAuditLog(
  options: AuditOptions,
  of: { readonly agent: string; readonly dataDir: string },
  dependencies: AuditLogDependencies,
): AuditLog {
  const sinks = options.sinks.map((sink) => makeSink(sink, of.dataDir, dependencies));
  return new AuditLog(
    { ...options, directory: auditDirectory(of.dataDir), agent: of.agent, sinks },
    dependencies,
  );
}

function makeSink(options: AuditSinkOptions, dataDir: string, { clock }: AuditLogDependencies): AuditSink {
  const { type, enforced, path } = options;
  switch (type) {
    case 'syslog': {
      const socket = new DatagramSocket({ path: options.socket, cacheDir: join(dataDir, 'helper') });
      const { facility } = options;
      return {
        sink: new SyslogSink({ facility, tag: 'serai', pid: process.pid }, { socket, clock }),
        enforced,
      };
    }
    case 'stdout':
      return { sink: new StreamSink(writeOut), enforced };
    default:
      return { sink: new FileSink(options, clock), enforced, path };
  }
}

function writeOut(text: string): Promise<void> {
  return new Promise((done, failed) => {
    process.stdout.write(text, (error) => (error ? failed(error) : done()));
  });
}
