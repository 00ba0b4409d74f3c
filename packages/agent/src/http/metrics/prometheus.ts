// SPDX-License-Identifier: MPL-2.0
// A metrics snapshot in Prometheus' text format. Samples are summaries; their quantiles are those of the last seconds.

import { type Labels, type MetricsSnapshot, memoize } from '#base';
import { tableWriter } from './table-bytes.ts';

/** The Content-Type of Prometheus' text format. */
export const prometheusType = 'text/plain; version=0.0.4; charset=utf-8';

const heading = (name: string, kind: string): string => `# HELP ${name} ${name}\n# TYPE ${name} ${kind}`;

const tableBytes = tableWriter({
  name: (name) => ({ heading: `${heading(nameText(name), 'gauge')}\n`, start: nameText(name) }),
  row: (own, added) => ({ before: `${labelText(own, added)} `, after: '\n' }),
});

/**
 * Encodes a metrics snapshot in Prometheus' text format, with metric families sorted by name. Gauges that are kept in
 * bulk as a table, such as those per job, come last.
 */
export function prometheusBytes(snapshot: MetricsSnapshot, labels: Labels): Buffer {
  const ofTable = snapshot.table ? tableBytes(snapshot.table, labels) : [];
  return Buffer.concat([Buffer.from(seriesText(snapshot, labels)), ...ofTable]);
}

function seriesText(snapshot: MetricsSnapshot, labels: Labels): string {
  const families = new Map<string, string[]>();
  const add = (name: string, kind: string, ...lines: readonly string[]): void => {
    const family = families.get(name);
    if (family) family.push(...lines);
    else families.set(name, [heading(name, kind), ...lines]);
  };
  const metricName = memoize(nameText);
  // The series of one task share their labels.
  const ownLabels = memoize((own: Labels) => labelText(own, labels));
  for (const gauge of snapshot.gauges) {
    const name = metricName(gauge.name);
    add(name, 'gauge', `${name}${ownLabels(gauge.labels)} ${valueText(gauge.value)}`);
  }
  for (const counter of snapshot.counters) {
    const name = metricName(counter.name);
    add(name, 'counter', `${name}${ownLabels(counter.labels)} ${valueText(counter.sum)}`);
  }
  for (const sample of snapshot.samples) {
    const name = metricName(sample.name);
    const own = ownLabels(sample.labels);
    const quantiles = (sample.quantiles ?? []).map(({ rank, value }) => {
      const all = labelText({ ...sample.labels, quantile: String(rank) }, labels);
      return `${name}${all} ${valueText(value)}`;
    });
    add(
      name,
      'summary',
      ...quantiles,
      `${name}_sum${own} ${valueText(sample.sum)}`,
      `${name}_count${own} ${sample.count}`,
    );
  }
  const names = [...families.keys()].sort();
  return names.map((name) => `${families.get(name)?.join('\n')}\n`).join('');
}

/** Replaces the characters that Prometheus forbids in names with underscores. */
function nameText(name: string): string {
  return name.replace(/[^a-zA-Z0-9_:]/g, '_').replace(/^(?=\d)/, '_');
}

function labelText(own: Labels, added: Labels): string {
  const all: Labels = { ...own, ...added };
  let text = '';
  for (const name of Object.keys(all).sort())
    text += `,${plainName.test(name) ? name : name.replace(/\W/g, '_')}="${escapeValue(all[name] ?? '')}"`;
  return text === '' ? '' : `{${text.slice(1)}}`;
}

const plainName = /^\w*$/;
const needsEscape = /["\\\n]/;

function escapeValue(value: string): string {
  if (!needsEscape.test(value)) return value;
  return value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}

function valueText(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf';
  if (value === Number.NEGATIVE_INFINITY) return '-Inf';
  return String(value);
}
