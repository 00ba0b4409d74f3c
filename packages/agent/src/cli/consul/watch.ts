// SPDX-License-Identifier: MPL-2.0
// `consul watch`

import { spawn } from 'node:child_process';
import { UsageError } from '#base';
import type { Flags } from '../flags.ts';
import { formatJson } from '../output/format.ts';
import { type ConsulCall, ConsulError, type ConsulQuery, consulCommand, encodeKeyPath } from './api.ts';

interface View {
  readonly path: string;
  readonly query?: ConsulQuery;
  /** Selects the part of the response to output. */
  readonly pick?: (value: unknown) => unknown;
}

type ViewFlags = Flags<'type' | 'key' | 'prefix' | 'service' | 'tag' | 'passingonly' | 'state' | 'name'>;

const needed = (flags: ViewFlags, name: 'key' | 'prefix' | 'service'): string => {
  const value = flags.text(name);
  if (value === '') throw new UsageError(`-type=${flags.text('type')} needs -${name}`);
  return value;
};

const views: Readonly<Record<string, (flags: ViewFlags) => View>> = {
  key: (flags) => ({
    path: `kv/${encodeKeyPath(needed(flags, 'key'))}`,
    pick: (value) => (Array.isArray(value) ? (value[0] ?? null) : null),
  }),
  keyprefix: (flags) => ({ path: `kv/${encodeKeyPath(needed(flags, 'prefix'))}`, query: { recurse: true } }),
  services: () => ({ path: 'catalog/services' }),
  nodes: () => ({ path: 'catalog/nodes' }),
  service: (flags) => ({
    path: `health/service/${encodeURIComponent(needed(flags, 'service'))}`,
    query: { tag: flags.list('tag'), passing: flags.text('passingonly') === 'true' },
  }),
  checks: (flags) =>
    flags.text('service') === ''
      ? { path: `health/state/${flags.text('state') || 'any'}` }
      : { path: `health/checks/${encodeURIComponent(flags.text('service'))}` },
  event: (flags) => ({ path: 'event/list', query: { name: flags.text('name') } }),
  connect_roots: () => ({ path: 'agent/connect/ca/roots' }),
  connect_leaf: (flags) => ({
    path: `agent/connect/ca/leaf/${encodeURIComponent(needed(flags, 'service'))}`,
  }),
};

/** The delay in milliseconds before retrying a failed query. */
const retryMs = 5_000;
const waitTime = '5m';

/** The `serai consul watch` command. */
export const watch = consulCommand({
  usage: 'watch -type=<type> [options] [command …]',
  endsWithReader: true,
  help: `
Prints data from the catalog. With a command, it keeps watching and runs the command after each change, with the data as JSON on
standard input and its index in CONSUL_INDEX.`,
  flags: {
    type: { kind: 'text', hint: 'type', help: `One of ${Object.keys(views).join(', ')}.` },
    key: { kind: 'text', hint: 'key', help: 'The key, for -type=key.' },
    prefix: { kind: 'text', hint: 'text', help: 'The key prefix, for -type=keyprefix.' },
    service: { kind: 'text', hint: 'name', help: 'The service, for service, checks and connect_leaf.' },
    tag: { kind: 'list', hint: 'tag', help: 'Only instances with this tag.' },
    passingonly: { kind: 'text', hint: 'true|false', help: 'Only instances whose checks all pass.' },
    state: { kind: 'text', hint: 'state', help: 'Only checks in this state.' },
    name: { kind: 'text', hint: 'name', help: 'Only events of this name.' },
    shell: { kind: 'bool', default: true, help: 'Run the command in a shell, when it is one argument.' },
  },
  run: async (call) => {
    const { flags, args, print } = call;
    const type = flags.text('type');
    const viewOf = Object.hasOwn(views, type) ? views[type] : undefined;
    if (!viewOf) throw new UsageError(`-type takes one of ${Object.keys(views).join(', ')}`);
    const view = viewOf(flags);
    if (args.length > 0) return await follow(call, view);
    print(formatJson((await look(call, view)).value));
    return 0;
  },
});

interface Seen {
  readonly value: unknown;
  readonly index: string;
}

async function look({ api, context }: ConsulCall, view: View, query: ConsulQuery = {}): Promise<Seen> {
  const { path, pick = (value: unknown) => value } = view;
  try {
    const response = await api.send('GET', path, {
      query: { ...view.query, ...query },
      signal: context.signal,
    });
    const text = await response.text();
    return { value: pick(JSON.parse(text || 'null')), index: response.headers['x-consul-index'] ?? '0' };
  } catch (error) {
    // A key that is not there yet.
    if (!(error instanceof ConsulError) || error.status !== 404) throw error;
    return { value: null, index: '0' };
  }
}

async function follow(call: ConsulCall<'shell'>, view: View): Promise<number> {
  const { context } = call;
  let last: string | undefined;
  let index = '0';
  while (!context.signal.aborted) {
    try {
      const seen = await look(call, view, index === '0' ? {} : { index, wait: waitTime });
      // After a restored snapshot the index may begin anew.
      index = Number(seen.index) < Number(index) ? '0' : seen.index;
      const text = JSON.stringify(seen.value);
      if (text !== last) await handle(call, text, seen.index);
      last = text;
      if (index === '0') await context.clock.sleep(retryMs, context.signal);
    } catch (error) {
      if (context.signal.aborted) break;
      context.ui.error(error instanceof Error ? error.message : String(error));
      await context.clock.sleep(retryMs, context.signal).catch(() => {});
    }
  }
  return 0;
}

async function handle(
  { args, flags, context }: ConsulCall<'shell'>,
  text: string,
  index: string,
): Promise<void> {
  const [program = '', ...rest] = args;
  const child = spawn(program, rest, {
    stdio: ['pipe', 'inherit', 'inherit'],
    shell: flags.bool('shell') && rest.length === 0,
    env: { ...context.env, CONSUL_INDEX: index },
  });
  // The command need not read its input.
  child.stdin.on('error', () => {});
  child.stdin.end(text);
  const code = await new Promise<number | null>((resolve, reject) => {
    child.once('error', (error) => reject(new Error(`cannot run the command: ${error.message}`)));
    child.once('exit', resolve);
  });
  if (code !== 0) context.ui.error(`Error executing handler: exit status ${code}`);
}
