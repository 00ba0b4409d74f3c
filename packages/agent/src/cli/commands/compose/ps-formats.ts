// SPDX-License-Identifier: MPL-2.0
// Prints the instances of a project's services as "docker compose ps" does for scripts.

import type { ServiceSchedule } from '@serai/api';
import { UsageError } from '#base';
import type { CommandContext } from '../../command.ts';
import type { Flags } from '../../flags.ts';
import { formatList } from '../../output/ui.ts';

/** One instance of a Compose service, as `-json` prints it. */
export interface ServiceInstance {
  readonly Service: string;
  readonly Allocation: string;
  readonly Node: string;
  readonly State: string;
  /** Of a task that has exited. */
  readonly ExitCode?: number;
  /** Why a service is not placed. */
  readonly Reason?: string;
  /** Empty without a health check. */
  readonly Health: string;
  readonly Restarts: number;
  readonly Ports: readonly string[];
  readonly Schedule?: ServiceSchedule;
  /** How its service is doing as a whole, and why not well. */
  readonly ServiceStatus?: string;
  readonly StatusReason?: string;
}

/** The flags of `compose ps` that use the terms of Docker Compose. */
export const dockerPsFlags = {
  quiet: { kind: 'bool', alias: 'q', help: 'Print only the IDs of the running allocations.' },
  services: { kind: 'bool', help: 'Print only the names of the running services.' },
  format: {
    kind: 'text',
    hint: 'table|json|template',
    default: 'table',
    help: 'Print each running container with the fields of Docker Compose, as a line of JSON or with a Go template.',
  },
  status: {
    kind: 'list',
    hint: 'state',
    help: 'Only containers in this state: created, running, restarting or exited.',
  },
  filter: { kind: 'list', hidden: true, help: 'As -status, written as status=running.' },
} as const;

type PsFlags = Flags<keyof typeof dockerPsFlags | 'all'>;

/** Whether the flags ask for one of the formats of Docker Compose. */
export const hasDockerFormat = (flags: PsFlags): boolean =>
  flags.bool('quiet') || flags.bool('services') || flags.text('format') !== 'table';

function dockerState({ State, Restarts }: ServiceInstance): string {
  if (State === 'running') return State;
  if (State === 'pending' && Restarts > 0) return 'restarting';
  return ['pending', 'not placed', 'not started', 'scheduled'].includes(State) ? 'created' : 'exited';
}

/** Returns a filter for the states that the flags select. */
export function stateFilter(flags: PsFlags): (instance: ServiceInstance) => boolean {
  if (flags.list('filter').some((each) => !each.startsWith('status=')))
    throw new UsageError('-filter takes status=STATE');
  const given = [
    ...flags.list('status'),
    ...flags.list('filter').map((each) => each.slice('status='.length)),
  ];
  const states =
    given.length === 0 && hasDockerFormat(flags) && !flags.bool('all') ? ['running', 'restarting'] : given;
  return (instance) => states.length === 0 || states.includes(dockerState(instance));
}

/** An instance with what Docker Compose also says about a container. */
interface Container {
  readonly instance: ServiceInstance;
  readonly Name: string;
  readonly Project: string;
  readonly Image: string;
}

function dockerPsFields({ instance, ...names }: Container) {
  const { Allocation: ID, Service, Health, Ports, ExitCode = 0 } = instance;
  const State = dockerState(instance);
  const Publishers = Ports.map((text) => {
    const [, URL, published, target, Protocol = 'tcp'] = /^(.*):(\d+)->(\d+)(?:\/(udp))?$/.exec(text) ?? [];
    return { URL, TargetPort: Number(target), PublishedPort: Number(published), Protocol };
  });
  const statuses: Record<string, string> = {
    running: Health === '' ? 'Up' : `Up (${Health})`,
    exited: `Exited (${ExitCode})`,
    restarting: 'Restarting',
  };
  return {
    ...names,
    ID,
    Service,
    State,
    Status: statuses[State] ?? 'Created',
    Health,
    ExitCode,
    Ports: Ports.join(', '),
    Publishers,
  };
}

/** Prints containers in the format that `hasDockerFormat` has found. */
export async function printDockerFormat(
  { ui }: CommandContext,
  flags: PsFlags,
  containers: readonly Container[],
): Promise<void> {
  const rows = containers.map(dockerPsFields);
  const format = flags.text('format');
  let lines: Iterable<string>;
  if (flags.bool('quiet')) lines = new Set(rows.flatMap(({ ID }) => ID || []));
  else if (flags.bool('services')) lines = new Set(rows.map(({ Service }) => Service));
  else lines = format === 'json' ? rows.map((row) => JSON.stringify(row)) : await templateLines(format, rows);
  for (const line of lines) ui.output(line);
}

async function templateLines(format: string, rows: readonly object[]): Promise<string[]> {
  const { GoTemplate, toTemplateValue } = await import('#template');
  const text = format.replace(/^table /, '').replaceAll('\\t', '\t');
  const template = GoTemplate.parse('format', text);
  const lines = await Promise.all(rows.map(async (row) => template.run(toTemplateValue(row, undefined))));
  if (!format.startsWith('table ')) return lines;
  const header = text.replace(/\{\{ *\.(\w+) *\}\}/g, (_, name: string) => name.toUpperCase());
  return [formatList([header, ...lines].map((line) => line.split('\t')))];
}
