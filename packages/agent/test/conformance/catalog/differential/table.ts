// SPDX-License-Identifier: MPL-2.0
// Parses the request tables in requests/. Each line is one request:
//
//   [@token] METHOD path [[Header: value]]… [body] [=> name[=field]] [~ difference…]
//   DIG arguments [~ difference…]
//   WAIT path text
//
// `=> name` saves the response's ID, or the given field (`0.ModifyIndex`, or `index` for X-Consul-Index), and `$name`
// uses it. `@name` sends a saved token, and `@none` none. `<N x>` stands for N times the text x. `~ name` allows a
// difference from known-differences.ts. WAIT repeats a GET until its response contains the text. An indented line
// continues the one before it, and a filter that contains spaces is written in backticks.

import { readFileSync } from 'node:fs';

/** One line of a request table of the Consul differential suite. */
export interface TableRequest {
  /** The file and line number. */
  readonly place: string;
  /** The line without its `=>` and `~` parts. */
  readonly text: string;
  readonly token: string | undefined;
  readonly method: string;
  /** The path of an HTTP request, or the arguments of dig. */
  readonly target: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  readonly saves: readonly (readonly [name: string, field: string])[];
  readonly allowed: readonly string[];
}

/** Requests that are sent in order to one new agent. */
export interface Scenario {
  readonly name: string;
  readonly acls: boolean;
  readonly requests: readonly TableRequest[];
}

function parseLine(line: string, place: string): TableRequest {
  const [request = '', allowed = ''] = line.split(/ +~ /);
  const [text = '', saves = ''] = request.split(/ +=> /);
  const parts = /^(?:@(\S+) +)?([A-Z]+) +((?:`[^`]*`|\S)+)((?: \[[\w-]+: [^\]]*\])*) *(.*)$/.exec(text);
  if (!parts) throw new Error(`${place}: not a request: ${line}`);
  const [, token, method = '', path = '', headers = '', body = ''] = parts;
  const words = (list: string): string[] => list.split(' ').filter((word) => word !== '');
  return {
    place,
    text,
    token,
    method,
    body,
    target: method === 'DIG' ? `${path} ${body}` : path,
    headers: Object.fromEntries([...headers.matchAll(/\[([\w-]+): ([^\]]*)\]/g)].map(([, k, v]) => [k, v])),
    saves: words(saves).map((word) => [word.split('=')[0] ?? '', word.split('=')[1] ?? 'ID']),
    allowed: words(allowed),
  };
}

function readTable(name: string): TableRequest[] {
  const lines = readFileSync(new URL(`requests/${name}.txt`, import.meta.url), 'utf8').split('\n');
  return lines.flatMap((line, i) => {
    if (!/^[@A-Z]/.test(line)) return [];
    const end = lines.findIndex((next, j) => j > i && !next.startsWith(' '));
    const whole = lines.slice(i, end).map((part) => part.trim());
    return [parseLine(whole.join(' '), `${name}.txt:${i + 1}`)];
  });
}

const scenario = (name: string, acls: boolean, tables: readonly string[]): Scenario => ({
  name,
  acls,
  requests: tables.flatMap(readTable),
});

/** Everything that the Consul differential suite sends. */
export const scenarios: readonly Scenario[] = [
  scenario('open', false, ['catalog', 'filter', 'query', 'dns', 'kv', 'agent', 'cluster']),
  scenario('acl', true, ['acl', 'acl-enforcement']),
];
