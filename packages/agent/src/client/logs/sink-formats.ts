// SPDX-License-Identifier: MPL-2.0
// Encodes task log lines for syslog (RFC 5424) and as OTLP's JSON. Pure.

/** One line of a task's output, ready to be shipped. */
export interface ShippedLine {
  /** `stdout` or `stderr`. */
  readonly stream: string;
  /** Unix microseconds. It rises with each line of a stream, since Loki merges equal lines of one time. */
  readonly timeUs: number;
  readonly text: string;
}

/** Consecutive lines of one task, in the order in which it wrote them. */
export interface ShippedLines {
  readonly labels: Readonly<Record<'namespace' | 'job' | 'group' | 'task' | 'alloc' | 'node', string>>;
  readonly lines: readonly ShippedLine[];
}

/** Syslog priorities: facility `user`, with severity `info` for stdout and `err` for stderr. */
const priorities = { stdout: 14, stderr: 11 };

const headerField = (text: string, length: number): string =>
  text.replace(/[^!-~]/g, '_').slice(0, length) || '-';
const parameterValue = (text: string): string => text.replace(/["\\\]]/g, '\\$&').replace(/\p{Cc}/gu, ' ');

/** Encodes log lines as syslog messages. Each is prefixed with its length (RFC 6587), so no text can start another. */
export function encodeSyslog({ labels, lines }: ShippedLines): string {
  const data = Object.entries(labels)
    .map(([name, value]) => `${name}="${parameterValue(value)}"`)
    .join(' ');
  // Receivers use the name in file paths. Its prefix keeps a job from posing as a system service.
  const app = headerField(`${labels.namespace}.${labels.job}`.replace(/[^\w.-]/g, '_'), 48);
  const origin = `${headerField(labels.node, 255)} ${app} ${labels.alloc.slice(0, 8)}`;
  return lines
    .map(({ stream, timeUs, text }) => {
      const priority = stream === 'stderr' ? priorities.stderr : priorities.stdout;
      const message = `<${priority}>1 ${syslogTime(timeUs)} ${origin} ${stream} [serai@32473 ${data} stream="${stream}"] ${text}`;
      return `${Buffer.byteLength(message)} ${message}`;
    })
    .join('');
}

const syslogTime = (timeUs: number): string =>
  `${new Date(timeUs / 1_000).toISOString().slice(0, -1)}${String(timeUs % 1_000).padStart(3, '0')}Z`;

const attributesOf = (values: Readonly<Record<string, string>>): object[] =>
  Object.entries(values).map(([key, stringValue]) => ({ key, value: { stringValue } }));

/** Returns the OTLP resource attributes of a task's log lines. */
export const otlpResourceOf = ({ labels }: ShippedLines): Record<string, string> => ({
  'service.namespace': labels.namespace,
  'service.name': labels.job,
  'service.instance.id': labels.alloc,
  'host.name': labels.node,
  'serai.group': labels.group,
  'serai.task': labels.task,
});

/** Encodes log lines as the JSON body of an OTLP/HTTP export request. */
export function encodeOtlpJson(batch: ShippedLines): string {
  const logRecords = batch.lines.map(({ stream, timeUs, text }) => ({
    timeUnixNano: `${timeUs}000`,
    attributes: attributesOf({ 'log.iostream': stream }),
    body: { stringValue: text },
  }));
  const resource = { attributes: attributesOf(otlpResourceOf(batch)) };
  return JSON.stringify({ resourceLogs: [{ resource, scopeLogs: [{ logRecords }] }] });
}
