// SPDX-License-Identifier: MPL-2.0
// Stores a real Consul's normalized responses, one per line. An object that occurs repeatedly is written once, on a
// line of its own that starts with its label, such as "#12".

import { readFileSync, writeFileSync } from 'node:fs';
import type { Answer } from './send.ts';
import type { Scenario } from './table.ts';

const fileOf = ({ name }: Scenario): URL =>
  new URL(`../../../fixtures/catalog/${name}.jsonl`, import.meta.url);
/** Objects whose JSON is shorter than this are repeated. */
const minSharedLength = 30;
/** Shortens a request to a prefix that identifies it. */
const titleOf = (text: string): string => text.slice(0, 90);

function mapChildren(value: unknown, change: (child: unknown) => unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(change);
  return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, change(child)]));
}

/** Writes the recording of a scenario of the Consul differential suite. */
export function writeRecording(scenario: Scenario, answers: readonly Answer[]): void {
  const counts = new Map<string, number>();
  const count = (value: unknown): void => {
    const text = JSON.stringify(value);
    counts.set(text, (counts.get(text) ?? 0) + 1);
    if (counts.get(text) === 1) mapChildren(value, count);
  };
  for (const { headers, body } of answers) mapChildren([headers, body], count);
  const labels = new Map<string, string>();
  const lines: unknown[] = [];
  const share = (value: unknown): unknown => {
    const text = JSON.stringify(value);
    if (text.length < minSharedLength || counts.get(text) === 1) return mapChildren(value, share);
    if (!labels.has(text)) {
      const content = mapChildren(value, share);
      labels.set(text, `#${labels.size}`);
      lines.push([labels.get(text), content]);
    }
    return labels.get(text);
  };
  for (const [i, { status, headers, body }] of answers.entries())
    lines.push([titleOf(scenario.requests[i]?.text ?? ''), status, share(headers), share(body)]);
  writeFileSync(fileOf(scenario), lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
}

/** Reads the recording of a scenario. @throws Error if it was made from other requests */
export function readRecording(scenario: Scenario): Answer[] {
  const shared = new Map<unknown, unknown>();
  const resolve = (value: unknown): unknown => shared.get(value) ?? mapChildren(value, resolve);
  const answers: Answer[] = [];
  const titles: string[] = [];
  for (const line of readFileSync(fileOf(scenario), 'utf8').trim().split('\n')) {
    const [title, ...values] = JSON.parse(line) as [string, ...unknown[]];
    const [status, headers, body] = values.map(resolve);
    if (title.startsWith('#')) shared.set(title, status);
    else {
      titles.push(title);
      answers.push({ status, headers, body } as Answer);
    }
  }
  if (titles.join('\n') !== scenario.requests.map(({ text }) => titleOf(text)).join('\n'))
    throw new Error('the requests have changed: run `npm run conformance consul -- --record`');
  return answers;
}
