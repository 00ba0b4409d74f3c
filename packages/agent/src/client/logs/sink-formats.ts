// SPDX-License-Identifier: MPL-2.0
// Encodes task log lines for syslog (RFC 5424) and OTLP. Pure.

/** Consecutive lines of one task's log stream, ready to be shipped. */
export interface ShippedLines {
  readonly labels: Readonly<
    Record<'namespace' | 'job' | 'group' | 'task' | 'alloc' | 'node' | 'stream', string>
  >;
  /** When the lines were written at the latest, in Unix milliseconds. */
  readonly timeMs: number;
  readonly lines: readonly string[];
}

/** Syslog priorities: facility `user`, with severity `info` for stdout and `err` for stderr. */
const priorities = { stdout: 14, stderr: 11 };

const headerField = (text: string, length: number): string =>
  text.replace(/[^!-~]/g, '_').slice(0, length) || '-';
const parameterValue = (text: string): string => text.replace(/["\\\]]/g, '\\$&').replace(/\p{Cc}/gu, ' ');

/** Encodes log lines as syslog messages. Each is prefixed with its length (RFC 6587), so no text can start another. */
export function encodeSyslog({ labels, timeMs, lines }: ShippedLines): string {
  const priority = labels.stream === 'stderr' ? priorities.stderr : priorities.stdout;
  const data = Object.entries(labels).map(([name, value]) => `${name}="${parameterValue(value)}"`);
  // Receivers use the name in file paths. Its prefix keeps a job from posing as a system service.
  const app = headerField(`${labels.namespace}.${labels.job}`.replace(/[^\w.-]/g, '_'), 48);
  const origin = `${headerField(labels.node, 255)} ${app} ${labels.alloc.slice(0, 8)} ${labels.stream}`;
  const head = `<${priority}>1 ${new Date(timeMs).toISOString()} ${origin} [serai@32473 ${data.join(' ')}] `;
  return lines.map((line) => `${Buffer.byteLength(head + line)} ${head}${line}`).join('');
}

const attributesOf = (values: Readonly<Record<string, string>>): object[] =>
  Object.entries(values).map(([key, stringValue]) => ({ key, value: { stringValue } }));

/** Encodes log lines as the JSON body of an OTLP/HTTP export request. */
export function encodeOtlp({ labels, timeMs, lines }: ShippedLines): string {
  const resource = {
    'service.namespace': labels.namespace,
    'service.name': labels.job,
    'service.instance.id': labels.alloc,
    'host.name': labels.node,
    'serai.group': labels.group,
    'serai.task': labels.task,
  };
  const shared = {
    timeUnixNano: `${timeMs}000000`,
    attributes: attributesOf({ 'log.iostream': labels.stream }),
  };
  const logs = {
    resource: { attributes: attributesOf(resource) },
    scopeLogs: [{ logRecords: lines.map((stringValue) => ({ ...shared, body: { stringValue } })) }],
  };
  return JSON.stringify({ resourceLogs: [logs] });
}
