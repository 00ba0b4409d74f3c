// SPDX-License-Identifier: MPL-2.0
// Works out the settings that a Serai client needs, beyond Nomad's configuration, to run a migrated cluster's jobs. Pure.

import { decodeInput, type Job, JobSpec } from '@serai/api';
import { matchesAnyGlob } from '#base';
import {
  isSecretPlugin,
  type PrivilegeRequest,
  privilegeRequests,
  qemuArgsAttribute,
  safeLogDrivers,
  secretPluginAttribute,
  userAttributes,
} from '#model';
import { noteOn, type PreflightFinding } from './finding.ts';
import { jobName, type NomadInventory, type NomadNode } from './inventory.ts';
import { activeJobs, usesConsul } from './job-checks.ts';
import type { Json } from './nomad-api.ts';

/** A setting in a job that Nomad allows by default and Serai does not. */
interface Need {
  readonly job: string;
  readonly request: PrivilegeRequest;
  /** The IDs of the nodes whose configuration is to allow it. */
  readonly nodes: ReadonlySet<string>;
}

/** A `secret` block that a plugin's default policy denies, because of its job's namespace or its `env`. */
interface PluginUse {
  readonly job: string;
  readonly plugin: string;
  readonly namespace: string;
  readonly env: readonly string[];
}

/** The configuration files for the clients of a migrated Nomad cluster, and the findings that explain them. */
export interface ClientConfigs {
  /** By file name. A client that needs nothing has none. */
  readonly files: ReadonlyMap<string, string>;
  readonly findings: readonly PreflightFinding[];
}

/** Returns the configuration that keeps a Nomad cluster's jobs working on Serai clients. */
export function clientConfigs(
  old: NomadInventory,
  {
    withConsul,
    consulSettings = [],
  }: { readonly withConsul: boolean; readonly consulSettings?: readonly string[] },
): ClientConfigs {
  const needs = activeJobs(old.jobs).flatMap((job) => needsOf(job, old));
  const uses = activeJobs(old.jobs).flatMap(pluginUsesOf);
  const keptBlock = activeJobs(old.jobs).some(usesConsul) ? consulBlock : undefined;
  const files = new Map<string, string>();
  for (const node of old.nodes) {
    const own = needs.filter(({ nodes }) => nodes.has(node.id));
    const hasConsul = node.attributes['consul.version'] !== undefined;
    const block = withConsul ? catalogBlock(consulSettings) : keptBlock;
    const discovery = hasConsul ? block : undefined;
    const plugins = uses.filter(({ plugin }) => node.attributes[secretPluginAttribute(plugin)] !== undefined);
    if (own.length === 0 && plugins.length === 0 && !discovery) continue;
    const isShared = old.nodes.some(
      ({ id, name }) => id !== node.id && safeName(name) === safeName(node.name),
    );
    files.set(
      `${safeName(node.name)}${isShared ? `-${safeName(node.id)}` : ''}.hcl`,
      configText(own, plugins, discovery),
    );
  }
  const findings = [
    ...Map.groupBy(needs, ({ request }) => `${request.driver} tasks with ${request.description}`),
  ].flatMap(([what, same]) =>
    noteOn(
      what,
      same.map(({ job }) => job),
      adviceOn(same),
    ),
  );
  const onPlugins = noteOn(
    'jobs that use a secret plugin with env, or outside the default namespace',
    uses.map(({ job }) => job),
    'Serai clients need a secret_plugin block, which the written configuration has for the nodes with the plugin',
  );
  return { files, findings: [...findings, ...onPlugins] };
}

function pluginUsesOf(sent: Json): PluginUse[] {
  const job = decodeInput(JobSpec, sent) as Job;
  const namespace = job.Namespace || 'default';
  return (job.TaskGroups ?? [])
    .flatMap((group) => group.Tasks ?? [])
    .flatMap((task) => task.Secrets ?? [])
    .filter(({ Provider }) => isSecretPlugin(Provider))
    .map(({ Provider, Env }) => ({
      job: jobName(sent),
      plugin: Provider,
      namespace,
      env: Object.keys(Env ?? {}),
    }))
    .filter(({ env }) => namespace !== 'default' || env.length > 0);
}

const safeName = (name: string): string => name.replace(/[^\w.-]|^\./g, '_');

function adviceOn(same: readonly Need[]): string {
  const { setting = '', advice } = same[0]?.request ?? {};
  if (advice !== undefined) return `on a Serai client, ${advice}`;
  const isWritten = !isManual(setting) && same.every(({ nodes }) => nodes.size > 0);
  return `Serai clients need ${setting}${isWritten ? ', which the written configuration has' : '; add it yourself where these jobs may run'}`;
}

/** Whether a setting needs the operator's own values, unlike a flag, a number, a list of one name or a client option. */
const isManual = (setting: string): boolean =>
  !/^(\w+ = (true$|\[")|pids_limit = -?\d+$|volumes \{ enabled = true \}$|client \{ options = )/.test(
    setting,
  );
/** Whether a setting lets tasks take over the host. Only the nodes that run such a job now get it. */
const isBroad = (setting: string): boolean => /allow_privileged|^volumes |user\.denylist/.test(setting);

function needsOf(sent: Json, { nodes, placements }: NomadInventory): Need[] {
  const name = jobName(sent);
  const job = decodeInput(JobSpec, sent) as Job;
  const eligible = nodes.filter(
    ({ datacenter, pool }) =>
      ['all', pool].includes(job.NodePool || 'default') && matchesAnyGlob(job.Datacenters, datacenter),
  );
  const groups = (job.TaskGroups ?? []).map((group) => ({
    ...group,
    Tasks: (group.Tasks ?? []).filter(({ Kind }) => !Kind?.startsWith('connect-proxy:')),
  }));
  return groups.flatMap((group) =>
    group.Tasks.flatMap((task) => privilegeRequests(task, group)).flatMap((request) => {
      const runsOn = ({ id }: NomadNode): boolean => placements.get(name)?.has(id) ?? false;
      const able = eligible.filter(({ attributes }) => attributes[`driver.${request.driver}`] !== undefined);
      const denying = able.filter((node) => !request.isAllowed(attributesUnderSerai(node)));
      const wanted = isBroad(request.setting) ? denying.filter(runsOn) : denying;
      if (wanted.length === 0 && (denying.length < able.length || able.length === 0)) return [];
      return [{ job: name, request, nodes: new Set(wanted.map(({ id }) => id)) }];
    }),
  );
}

/** Returns the attributes that a Serai client would publish with a Nomad client's configuration. */
function attributesUnderSerai({ attributes }: NomadNode): Readonly<Record<string, string>> {
  const ofContainers = ['docker', 'podman'].flatMap((driver) => {
    const isPrivileged = attributes[`driver.${driver}.privileged.enabled`] === 'true';
    return Object.entries({
      'host_network.enabled': String(isPrivileged),
      networks: isPrivileged ? '*' : 'bridge,none',
      log_drivers: isPrivileged ? '*' : safeLogDrivers.join(','),
      allow_memory_hard_limit: 'false',
      allow_runtimes: 'runc',
      'pids.limit': attributes[`driver.${driver}.pids.limit`] ?? '4096',
      sockets: 'default',
    }).map(([key, value]) => [`driver.${driver}.${key}`, value]);
  });
  const users = { allowed: [], denied: ['root'] };
  return {
    ...attributes,
    ...Object.fromEntries(ofContainers),
    // Both read `allow_caps`.
    ...Object.fromEntries(
      ['docker', 'podman', 'exec', 'java'].map((driver) => [`driver.${driver}.caps`, 'all']),
    ),
    ...userAttributes('exec', users),
    ...userAttributes('java', users),
    ...userAttributes('qemu', users),
    [qemuArgsAttribute]: 'default',
  };
}

const header = `# Written by "serai import nomad". Pass it after this client's Nomad configuration, and keep it away from Nomad:
#   serai import client -config=/etc/nomad.d -config=<this file>
# Its keys replace those of the same name in the earlier files.
`;
const consulBlock = `# Unlike Nomad, Serai uses this machine's Consul agent only with a consul block. The settings of an earlier one are kept.
consul {}
`;
const catalogBlock = (
  settings: readonly string[],
): string => `# The built-in catalog replaces this machine's Consul agent and takes its ports: stop that agent first.
catalog {
  enabled        = true
  replace_consul = true
${settings.map((line) => `  ${line}\n`).join('')}
  # With ACLs, the DNS port and requests without a token need a default token, such as that of the Consul agent:
  # acl { tokens { default = "<SecretID>" } }
}
`;

function configText(
  needs: readonly Need[],
  plugins: readonly PluginUse[],
  discovery: string | undefined,
): string {
  const written = needs.filter(
    ({ request }) => !isManual(request.setting) && !request.advice?.includes('user:group'),
  );
  const nested = (inner: string, own: readonly Need[]): string =>
    `  ${inner} {\n${settingLines(own)
      .map((line) => `    ${line}\n`)
      .join('')}  }\n`;
  const ofDrivers = written.filter(({ request }) => !request.isAgentSetting);
  const blocks = [...Map.groupBy(ofDrivers, ({ request }) => request.driver)].map(
    ([driver, own]) =>
      `plugin "${driver === 'podman' ? 'nomad-driver-podman' : driver}" {\n${nested('config', own)}}\n`,
  );
  const options = written.filter(({ request }) => request.isAgentSetting);
  const client = [
    ...(options.length > 0 ? [nested('options =', options)] : []),
    ...[...Map.groupBy(plugins, ({ plugin }) => plugin)].map(([name, uses]) => pluginBlock(name, uses)),
  ];
  if (client.length > 0) blocks.push(`client {\n${client.join('\n')}}\n`);
  return [header, ...blocks, ...(discovery ? [discovery] : [])].join('\n');
}

function pluginBlock(name: string, uses: readonly PluginUse[]): string {
  const list = (values: readonly string[]): string =>
    JSON.stringify([...new Set(values)].filter((value) => plainValue.test(value)));
  return `  # The plugin runs as the agent's user: remove variables that select code, files or endpoints, such as LD_PRELOAD.
  secret_plugin "${name}" {
    allowed_namespaces = ${list(['default', ...uses.map(({ namespace }) => namespace)])}
    allowed_env        = ${list(uses.flatMap(({ env }) => env))}
  }
`;
}

/** Jobs choose the values, so each is checked before it goes into a file that root loads. */
const plainValue = /^[\w./:@-]+$/;

/** Returns one line for each key, which merges the values that the jobs need, after a comment that names the jobs. */
function settingLines(needs: readonly Need[]): string[] {
  const bare = ({ request }: Need): string =>
    request.setting.replace(/^client \{ options = \{ (.*) \} \}$/s, '$1');
  const byKey = Map.groupBy(needs, (need) => bare(need).split(' ')[0] ?? '');
  const implied: Readonly<Record<string, readonly string[]>> = {
    allow_runtimes: ['runc'],
    // An allowlist without root would deny it again.
    '"user.allowlist"': byKey.has('"user.denylist"') ? ['root', '0'] : [],
  };
  return [...byKey].flatMap(([key, same]) => {
    const reason = `# ${[...new Set(same.map(({ job }) => safeName(job.replace('/', '.'))))].join(', ')}`;
    const [first = ''] = same.map(bare);
    if (/^(\w+ = true|volumes \{ enabled = true \})$/.test(first)) return [reason, first];
    if (key === 'pids_limit') {
      const limits = same.map((need) => Number(bare(need).split(' = ')[1]));
      return [reason, `pids_limit = ${limits.some((limit) => limit < 0) ? -1 : Math.max(...limits)}`];
    }
    const given = same.map((need) => /^(?:(?! = \[?").)* = \[?"(.*)"\]?$/s.exec(bare(need))?.[1] ?? '');
    const values = [...new Set([...(implied[key] ?? []), ...given])];
    const plain = values.filter((value) => plainValue.test(value));
    const skipped =
      plain.length < values.length
        ? ['# Values with special characters are left out: add them yourself.']
        : [];
    return [reason, ...skipped, `${key} = ${JSON.stringify(key.startsWith('"') ? plain.join(',') : plain)}`];
  });
}
