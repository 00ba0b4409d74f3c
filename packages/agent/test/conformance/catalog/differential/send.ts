// SPDX-License-Identifier: MPL-2.0
// Sends a scenario's requests to one agent, Serai or Consul, and normalizes the responses.

import { execFile } from 'node:child_process';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { text as readText } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { parseExactJson } from '@serai/api';
import { eventually } from '../../../e2e/stage/program.ts';
import { normalize } from './normalize.ts';
import type { Scenario, TableRequest } from './table.ts';

/** An agent that serves Consul's HTTP API and DNS on 127.0.0.1. */
export interface AgentUnderTest {
  readonly url: string;
  readonly dnsPort: number;
  /** The management token, or '' without ACLs. */
  readonly token: string;
}

/** An HTTP or DNS response. For DNS, `status` is the response code and `headers` holds the flags. */
export interface Answer {
  readonly status: number | string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: unknown;
}

const comparedHeader = /^(x-consul-.*|x-cache|age|allow|content-type|location)$/;
const waitMs = 60_000;

type Saved = Map<string, string>;

function expand(text: string, saved: Saved): string {
  return text
    .replace(/\$(\w+)/g, (whole, name: string) => saved.get(name) ?? whole)
    .replace(/<(\d+) ([^>]+)>/g, (_, count: string, unit: string) => unit.repeat(Number(count)));
}

async function overHttp(agent: AgentUnderTest, request: TableRequest, saved: Saved): Promise<Answer> {
  const token = request.token === 'none' ? '' : (saved.get(request.token ?? 'root') ?? request.token);
  const body = expand(request.body, saved);
  const headers = {
    ...(token ? { 'X-Consul-Token': token } : {}),
    ...Object.fromEntries(Object.entries(request.headers).map(([name, text]) => [name, expand(text, saved)])),
    'Content-Length': Buffer.byteLength(body),
  };
  const path = expand(request.target, saved).replace(/`([^`]*)`/g, (_, text) => encodeURIComponent(text));
  // Avoids fetch, which would normalize the path.
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const options = { method: request.method, path, headers, signal: AbortSignal.timeout(waitMs) };
    httpRequest(agent.url, options, resolve).on('error', reject).end(body);
  });
  const text = await readText(response);
  const isJson = response.headers['content-type']?.startsWith('application/json') && text !== '';
  const compared = Object.entries(response.headers).filter(([name]) => comparedHeader.test(name));
  return {
    status: response.statusCode ?? 0,
    headers: Object.fromEntries(compared.map(([name, value]) => [name, String(value)])),
    body: isJson ? parseExactJson(text) : text,
  };
}

async function overDns(agent: AgentUnderTest, { target }: TableRequest, saved: Saved): Promise<Answer> {
  const options = ['@127.0.0.1', '-p', String(agent.dnsPort), '+tries=1', '+time=30', '+nocookie', '+ignore'];
  const { stdout } = await promisify(execFile)('dig', [
    ...options,
    ...expand(target, saved).trim().split(/ +/),
  ]);
  const sections = [...stdout.matchAll(/^;; (ANSWER|AUTHORITY|ADDITIONAL) SECTION:\n((?:.+\n)+)/gm)];
  const records = (lines: string): string[] =>
    lines
      .trim()
      .replace(/[ \t]+/g, ' ')
      .split('\n')
      .sort();
  const subnet = /CLIENT-SUBNET: (\S+)/.exec(stdout)?.[1];
  return {
    status: /status: (\w+)/.exec(stdout)?.[1] ?? stdout,
    headers: { flags: /;; flags: ([^;]*)/.exec(stdout)?.[1] ?? '', ...(subnet ? { subnet } : {}) },
    body: Object.fromEntries(sections.map(([, name = '', lines = '']) => [name, records(lines)])),
  };
}

function fieldOf({ headers, body }: Answer, field: string): string {
  if (field === 'index') return headers['x-consul-index'] ?? '';
  return String(field.split('.').reduce((value, key) => (value as Record<string, unknown>)?.[key], body));
}

/** Sends every request of a scenario in order. Returns one normalized response for each; WAIT lines get status 0. */
export async function sendScenario(agent: AgentUnderTest, { requests }: Scenario): Promise<Answer[]> {
  const saved: Saved = new Map([['root', agent.token]]);
  const leader = await (await fetch(`${agent.url}/v1/status/leader`)).json();
  const rpcPort = String(leader).split(':')[1] ?? '';
  const answers: Answer[] = [];
  for (const request of requests) {
    if (request.method === 'WAIT') {
      await eventually(`${request.place}: ${request.text}`, waitMs, async () => {
        const { body } = await overHttp(agent, { ...request, method: 'GET', body: '' }, saved);
        return JSON.stringify(body).includes(request.body) || undefined;
      });
      answers.push({ status: 0, headers: {}, body: '' });
      continue;
    }
    const answer = await (request.method === 'DIG' ? overDns : overHttp)(agent, request, saved);
    for (const [name, field] of request.saves) saved.set(name, fieldOf(answer, field));
    answers.push(normalize(answer, { request, saved, rpcPort }));
  }
  return answers;
}
