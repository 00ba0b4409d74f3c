// SPDX-License-Identifier: MPL-2.0

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { type NodeListStub, parseDuration, routes } from '@serai/api';
import { makeDirectory, UsageError } from '#base';
import {
  type CaptureTarget,
  DebugBundle,
  DebugCapture,
  type DebugCaptureOptions,
  environmentSecrets,
  Redactor,
  writeTarGz,
} from '#debug';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { nodePrefixOf } from '../../connection/find.ts';
import { apiSettings } from '../../connection/settings.ts';
import { attempting } from '../../failure.ts';
import type { FlagSpec, FlagSpecs, Flags } from '../../flags.ts';
import { formatTime, shortId } from '../../output/format.ts';

const unused = (): FlagSpec => ({
  kind: 'text',
  help: 'Ignored: Consul and Vault are not queried.',
});

const text = (hint: string, fallback: string, help: string): FlagSpec => ({
  kind: 'text',
  hint,
  default: fallback,
  help,
});

/** The flags of `operator debug`. */
const debugFlags = {
  duration: text('time', '2m', 'How long to collect.'),
  interval: text('time', '30s', 'Interval between captures of the cluster state.'),
  'log-level': text('level', 'DEBUG', 'Lowest log level to collect.'),
  'log-file-export': { kind: 'bool', help: "Include each agent's log file." },
  'log-lookback': {
    kind: 'text',
    hint: 'duration',
    help: "Include each agent's systemd journal from this long ago.",
  },
  'log-service-name': text('unit', 'serai', 'The systemd service whose journal -log-lookback reads.'),
  'log-include-location': {
    kind: 'bool',
    default: true,
    help: 'Include the source location of log lines, where available.',
  },
  'max-nodes': { kind: 'int', default: 10, help: 'Maximum number of clients to capture; 0 for all.' },
  'node-id': text('ids', 'all', 'Comma-separated node ID prefixes, "all" or "none".'),
  'node-class': { kind: 'text', hint: 'class', help: 'Only clients of this class.' },
  'server-id': text('names', 'all', 'Comma-separated server names, "all", "leader" or "none".'),
  'event-topic': text('topics', 'none', 'Events to collect, like "Job,Node:*"; "all", or "none".'),
  'event-index': { kind: 'int', help: 'The index from which events are collected.' },
  'pprof-duration': text('time', '1s', 'Length of each profile.'),
  'pprof-interval': text('time', '250ms', 'Interval between rounds of profiles.'),
  output: { kind: 'text', hint: 'directory', help: 'Leave a directory here instead of writing an archive.' },
  stale: { kind: 'bool', help: 'Allow any server to respond, even without a leader.' },
  verbose: { kind: 'bool', help: 'Accepted; the output is always complete.' },
  'consul-http-addr': unused(),
  'consul-token': unused(),
  'consul-token-file': unused(),
  'consul-auth': unused(),
  'consul-ca-cert': unused(),
  'consul-ca-path': unused(),
  'consul-client-cert': unused(),
  'consul-client-key': unused(),
  'vault-address': unused(),
  'vault-token': unused(),
  'vault-ca-cert': unused(),
  'vault-ca-path': unused(),
  'vault-client-cert': unused(),
  'vault-client-key': unused(),
} satisfies FlagSpecs;

/** Exit code when part of the capture failed. The bundle's index lists what is missing. */
const exitCaptureError = 2;

/** The `serai operator debug` command. */
export const command = defineCommand({
  usage: 'operator debug [options]',
  help: `
Collects a debug bundle over a period of time and writes it to an archive. It contains lists of jobs, allocations,
evaluations, deployments and nodes, as well as metrics, configuration, and the logs and profiles of servers and
clients. Profiles require agent:write, or enable_debug if ACLs are disabled.

Tokens are omitted, and so are the environment, configuration, templates, payloads and metadata of jobs. Review the
archive anyway before you share it. Consul and Vault are not queried.

Exits with 2 if part of the capture failed. The archive is still written, and its index.json lists what is missing.`,
  flags: debugFlags,
  usesApi: true,
  run: async (context, flags, args): Promise<number> => {
    exactArgs(args, 0, '');
    const api = connect(context, flags);
    const options = await captureOptions(context, flags, api);
    const stamp = formatTime(context.clock.nowMs())
      .replace(/[-:]/g, '')
      .replace(/[^0-9TZ]/g, '');
    const name = `nomad-debug-${stamp}`;
    const kept = flags.text('output') === '' ? undefined : resolve(context.cwd, flags.text('output'), name);
    const directory = kept ?? (await mkdtemp(join(tmpdir(), 'serai-debug-')));
    if (kept !== undefined) makeDirectory(kept, 0o700);
    const redactor = new Redactor(knownSecrets(context, flags));
    const bundle = new DebugBundle(directory, { client: api.client, redactor });
    try {
      announce(context, flags, options);
      const progress = (text: string): void => context.ui.output(text);
      await new DebugCapture(options, { bundle, clock: context.clock, progress }).run(context.signal);
      await bundle.write('index.json', indexOf(bundle, { options, name }));
      return await finish(context, bundle, { name, directory, kept });
    } finally {
      if (kept === undefined) await rm(directory, { recursive: true, force: true });
    }
  },
});

async function finish(
  context: CommandContext,
  bundle: DebugBundle,
  at: { readonly name: string; readonly directory: string; readonly kept: string | undefined },
): Promise<number> {
  const { ui, cwd, clock } = context;
  if (at.kept === undefined) {
    const path = resolve(cwd, `${at.name}.tar.gz`);
    const archive = { path, root: at.name, nowMs: clock.nowMs() };
    await attempting('Error creating archive', writeTarGz(at.directory, archive));
    ui.output(`Created debug archive: ${at.name}.tar.gz`);
  } else ui.output(`Created debug directory: ${at.kept}`);
  if (bundle.refused.length > 0)
    ui.warn(
      'Some profiles or host data are missing: they need agent:write, or enable_debug where ACLs are off.',
    );
  for (const { file, error } of bundle.errors) ui.error(`Could not capture ${file}: ${error}`);
  return bundle.errors.length + bundle.refused.length > 0 ? exitCaptureError : 0;
}

function announce(
  { ui }: CommandContext,
  flags: FlagsOf<typeof command>,
  options: DebugCaptureOptions,
): void {
  ui.output('Starting debugger...\n');
  const of = (kind: string): string =>
    options.targets
      .filter(({ directory }) => directory.startsWith(kind))
      .map(({ directory }) => directory.slice(kind.length))
      .join(', ') || '<none>';
  ui.output(`  Servers: ${of('server/')}`);
  ui.output(`  Clients: ${of('client/')}`);
  ui.output(`  Interval: ${flags.text('interval')}`);
  ui.output(`  Duration: ${flags.text('duration')}\n`);
  const asked = (['consul-http-addr', 'vault-address'] as const).filter((name) => flags.text(name) !== '');
  if (asked.length > 0) ui.warn(`Consul and Vault are not queried: -${asked.join(' and -')} has no effect.`);
}

function indexOf(
  bundle: DebugBundle,
  about: { readonly options: DebugCaptureOptions; readonly name: string },
): string {
  const { targets, durationMs, intervalMs } = about.options;
  const index = {
    Name: about.name,
    Targets: targets.map(({ directory }) => directory),
    DurationMs: durationMs,
    IntervalMs: intervalMs,
    Files: [...bundle.files].sort(),
    NotGiven: [...bundle.refused].sort(),
    Errors: bundle.errors,
  };
  return `${JSON.stringify(index, null, 2)}\n`;
}

/** Returns the tokens and passwords in the flags and environment, so that they can be redacted. */
function knownSecrets(context: CommandContext, flags: FlagsOf<typeof command>): string[] {
  const { token, httpAuth } = apiSettings(flags, context.env);
  const password = httpAuth.split(':').slice(1).join(':');
  const own = (['consul-token', 'vault-token', 'consul-auth'] as const).map((name) => flags.text(name));
  return [token, httpAuth, password, ...environmentSecrets(context.env), ...own];
}

async function captureOptions(
  context: CommandContext,
  flags: FlagsOf<typeof command>,
  api: Api,
): Promise<DebugCaptureOptions> {
  const durationMs = lengthOf(flags, 'duration');
  const intervalMs = lengthOf(flags, 'interval');
  if (intervalMs > durationMs)
    throw new UsageError(
      `-interval ${flags.text('interval')} must be shorter than -duration ${flags.text('duration')}`,
    );
  const common = new URLSearchParams();
  if (api.region !== '') common.set('region', api.region);
  if (flags.bool('stale')) common.set('stale', 'true');
  return {
    targets: await findTargets(context, flags, api),
    durationMs,
    intervalMs,
    profileSeconds: Math.max(1, Math.round(lengthOf(flags, 'pprof-duration') / 1000)),
    profileIntervalMs: lengthOf(flags, 'pprof-interval'),
    logLevel: flags.text('log-level'),
    logLocation: flags.bool('log-include-location'),
    logExport: logExportQuery(flags),
    events: eventQuery(flags),
    common: common.toString(),
  };
}

function lengthOf<Name extends string>(flags: Flags<Name>, name: Name): number {
  const text = flags.text(name);
  const nanoseconds = parseDuration(text);
  if (nanoseconds === undefined || nanoseconds <= 0)
    throw new UsageError(`-${name} must be a duration such as "30s" or "5m", not ${JSON.stringify(text)}`);
  return nanoseconds / 1_000_000;
}

/** Converts `-log-file-export` or `-log-lookback` to a log export query, or '' if neither is set. */
function logExportQuery(flags: FlagsOf<typeof command>): string {
  if (flags.text('log-lookback') === '') return flags.bool('log-file-export') ? 'on_disk=true' : '';
  if (flags.bool('log-file-export'))
    throw new UsageError('-log-file-export excludes -log-lookback: pass only one of them');
  const query = {
    service_name: flags.text('log-service-name'),
    logs_since: `${lengthOf(flags, 'log-lookback')}ms`,
  };
  return new URLSearchParams(query).toString();
}

/** Converts `-event-topic` to an event stream query. `none` and '' capture no events; `*` and `all` capture all. */
function eventQuery(flags: Flags<'event-topic' | 'event-index'>): string {
  const text = flags.text('event-topic');
  if (text === '' || text === 'none') return '';
  const query = new URLSearchParams();
  for (const topic of text.split(',')) query.append('topic', topic === 'all' ? '*' : topic.trim());
  if (flags.has('event-index')) query.set('index', String(flags.int('event-index')));
  return query.toString();
}

async function findTargets(
  context: CommandContext,
  flags: FlagsOf<typeof command>,
  api: Api,
): Promise<CaptureTarget[]> {
  const options = { stale: flags.bool('stale') };
  const { Members } = await attempting(
    'Error querying servers',
    api.client.value(routes.agent.members, { options }),
  );
  const requested = namesOf(flags.text('server-id'));
  const names = (Members ?? []).map(({ Name }) => Name);
  const servers = requested.includes('all') ? names : requested;
  const unknown = servers.find((name) => name !== 'leader' && !names.some((known) => known.startsWith(name)));
  if (unknown !== undefined)
    throw new UsageError(`there is no server ${JSON.stringify(unknown)} (available: ${names.join(', ')})`);
  const nodes = await findNodes(context, flags, api);
  return [
    ...servers.map((name) => ({
      query: `server_id=${encodeURIComponent(name)}`,
      directory: `server/${fileName(name)}`,
    })),
    ...nodes.map(({ ID }) => ({ query: `node_id=${ID}`, directory: `client/${ID}` })),
  ];
}

async function findNodes(
  context: CommandContext,
  flags: Flags<'node-id' | 'node-class' | 'max-nodes'>,
  api: Api,
): Promise<NodeListStub[]> {
  const inputs = namesOf(flags.text('node-id'));
  if (inputs.length === 0) return [];
  const all = (await attempting('Error querying nodes', api.client.value(routes.nodes.list, {}))) ?? [];
  const requested = inputs.map((input) => (input === 'all' ? input : nodePrefixOf(all, input)));
  const nodeClass = flags.text('node-class');
  const matching = all.filter(
    ({ ID, NodeClass, Status }) =>
      (requested.includes('all') ? Status === 'ready' : requested.some((prefix) => ID.startsWith(prefix))) &&
      (nodeClass === '' || NodeClass === nodeClass),
  );
  const missing = requested.find((id) => id !== 'all' && !all.some(({ ID }) => ID.startsWith(id)));
  if (missing !== undefined) throw new UsageError(`no node matches the ID prefix ${JSON.stringify(missing)}`);
  const most = flags.int('max-nodes');
  if (most > 0 && matching.length > most) {
    const left = matching.slice(most).map(({ ID }) => shortId(ID));
    context.ui.warn(`-max-nodes is ${most}: left out ${left.length} of ${matching.length} clients`);
    return matching.slice(0, most);
  }
  return matching;
}

function namesOf(text: string): string[] {
  return text
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '' && name !== 'none');
}

/** Sanitizes a name from another machine for use in a path. */
function fileName(name: string): string {
  return name.replace(/[^\w.-]/g, '_').replace(/^\.+/, '_');
}
