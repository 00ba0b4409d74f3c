// SPDX-License-Identifier: MPL-2.0
// Compares the setup flags of a repeated "serai up", "serai join" or "serai restore" with the existing agent's settings.

import { existsSync } from 'node:fs';
import { AppError, splitHostPort } from '#base';
import { advertisesHost, type DataDirLayout, readAgentStatus, readLocalAgent, runsRawExec } from '#bootstrap';
import { type CompiledConfig, isUnspecified } from '#config';
import type { CommandContext } from '../command.ts';
import type { Flags } from '../flags.ts';
import { advertisedAddress, type setupFlags } from './setup-flags.ts';

type Name = keyof typeof setupFlags | 'no-client' | 'ui-port';
type Given = Flags<Name>;

interface Setting {
  /** The key in the agent's configuration. */
  readonly key: string;
  readonly isMet: (config: CompiledConfig, flags: Given) => boolean;
  /** Whether a first start with -no-client does not write it. */
  readonly isOfClient?: true;
}

/** An empty flag asks for no particular value. */
const text = (flag: Name, key: string, read: (config: CompiledConfig) => string): Setting => ({
  key,
  isMet: (config, flags) => [read(config), ''].includes(flags.text(flag)),
});

const port = (name: 'http' | 'rpc' | 'serf'): Setting => ({
  key: `ports.${name}`,
  isMet: ({ ports }, flags) => ports[name] === flags.int(`${name}-port`),
});

/** An agent that advertises an IPv6 address listens on `::` for `0.0.0.0`. */
const bindsTo = ({ bind: { http, rpc, serf } }: CompiledConfig, address: string): boolean =>
  [...http, rpc, serf].every((host) => host === address || (isUnspecified(host) && isUnspecified(address)));

const settings: Readonly<Record<Name, Setting>> = {
  bind: {
    key: 'bind_addr',
    isMet: (config, flags) => flags.text('bind') === '' || bindsTo(config, flags.text('bind')),
  },
  advertise: { key: 'advertise', isMet: (config, flags) => advertisesHost(config, advertisedAddress(flags)) },
  'http-port': port('http'),
  'rpc-port': port('rpc'),
  'serf-port': port('serf'),
  'ui-port': {
    key: 'ui.address',
    isMet: ({ ui }, flags) => splitHostPort(ui.address)?.port === flags.int('ui-port'),
  },
  region: text('region', 'region', ({ region }) => region),
  datacenter: text('datacenter', 'datacenter', ({ datacenter }) => datacenter),
  name: text('name', 'name', ({ name }) => name),
  'no-client': {
    key: 'client.enabled',
    isMet: ({ client }, flags) => client.enabled !== flags.bool('no-client'),
  },
  ingress: {
    key: 'ingress.enabled',
    isMet: ({ ingress }, flags) => ingress.enabled === flags.bool('ingress'),
  },
  'node-pool': {
    ...text('node-pool', 'client.node_pool', ({ client }) => client.nodePool || 'default'),
    isOfClient: true,
  },
  'network-interface': {
    ...text('network-interface', 'client.network_interface', ({ client }) => client.networkInterface),
    isOfClient: true,
  },
  'raw-exec': {
    key: 'the raw_exec plugin',
    isMet: (config, flags) => runsRawExec(config) === flags.bool('raw-exec'),
    isOfClient: true,
  },
};

/**
 * Refuses the setup flags that contradict an existing agent's files, or the settings that it is running with.
 * `applied` has the flags that the caller puts into effect itself.
 * @throws AppError `conflict`
 */
export function refuseUnmetFlags(
  { env }: Pick<CommandContext, 'env'>,
  flags: Given,
  layout: DataDirLayout,
  applied: readonly Name[] = [],
): void {
  const given = (Object.keys(settings) as Name[]).filter(
    (name) =>
      flags.has(name) && !applied.includes(name) && !(settings[name].isOfClient && flags.bool('no-client')),
  );
  if (given.length === 0) return;

  const refuse = (config: CompiledConfig | undefined, where: string, fix: (keys: string) => string): void => {
    const unmet = given.filter((name) => config && !settings[name].isMet(config, flags));
    if (unmet.length === 0) return;
    const names = unmet.map((name) => `-${name}`).join(', ');
    const keys = unmet.map((name) => settings[name].key).join(', ');
    throw new AppError(
      'conflict',
      `Nothing was changed, because ${where} contradicts ${names}. These flags only set up a new agent: omit them, or ${fix(keys)}`,
    );
  };
  const stored = existsSync(layout.configFile) ? readLocalAgent(layout, env).config : undefined;
  refuse(stored, layout.configFile, (keys) => `change ${keys} there and restart the agent`);
  refuse(readAgentStatus(layout)?.config, 'the running agent', (keys) => `restart it with the new ${keys}`);
}
