// SPDX-License-Identifier: MPL-2.0
// Converts all services of a Compose file to one job. Services that can share a network become tasks of one group and
// still find each other by name. The others get their own groups.

import { AppError } from '#base';
import type { ComposeFile } from './document.ts';
import { attribute, block, comment, type HclNode, writeHcl } from './hcl.ts';
import { composeLifecycles } from './lifecycle.ts';
import { applyComposeNetworks, composeGroupNetwork, networkOwnerOf, peerNames } from './network.ts';
import { ComposeSecrets, containsCredential, isSecretVariable } from './secrets.ts';
import { convertService } from './service.ts';
import type { ComposeFileAccess, ComposeService } from './service-context.ts';
import { trackKeyReads } from './unread-keys.ts';
import { mappingOf, portMappings, scalarString, stringList, type YamlMapping } from './values.ts';

/** How to convert a Compose file. */
interface StackOptions {
  readonly job: string;
  /** The Compose project name, which prefixes the names of its Docker volumes. */
  readonly project: string;
  /** The host name of this machine. Groups that use its volumes or paths are constrained to it. */
  readonly hostname: string;
  /** The path that the caller writes `ConvertedStack.secrets` to. */
  readonly secretsFile: string;
  /** Lets services of internal networks share a network that has outbound access. */
  readonly allowEgress: boolean;
  readonly files: ComposeFileAccess;
}

/** The job file converted from a Compose file, with notes for the user. */
export interface ConvertedStack {
  readonly hcl: string;
  /** The secret values as a file for `var put`, if there are any. */
  readonly secrets: string | undefined;
  /** What was changed or omitted. */
  readonly remarks: readonly string[];
  /** Commands to run before `job run`. */
  readonly before: readonly string[];
  /** The CIDR of each `host_network` that the node must define, by name. */
  readonly hostNetworks: ReadonlyMap<string, string>;
}

interface StackContext extends StackOptions {
  readonly file: ComposeFile;
  /** The services, for reads that do not count as converting a key. */
  readonly untracked: ComposeFile['services'];
  readonly secrets: ComposeSecrets;
  readonly secretVariables: ReadonlyMap<string, string>;
  readonly remarks: string[];
  readonly before: Set<string>;
  readonly hostNetworks: Map<string, string>;
}

/** Converts a Compose file to a job file. @throws AppError `invalid` that names the services that cannot be converted */
export function convertStack(source: ComposeFile, options: StackOptions): ConvertedStack {
  const { services: sections, volumes, configs, secrets, networks } = source;
  const tracked = trackKeyReads({ services: sections, volumes, configs, secrets, networks });
  const context: StackContext = {
    ...options,
    file: { ...source, ...tracked.value },
    untracked: sections,
    secrets: new ComposeSecrets(options.job),
    secretVariables: new Map(source.expanded.filter(([name, value]) => isSecretVariable(name, value))),
    remarks: [],
    before: new Set(),
    hostNetworks: new Map(),
  };
  const { file, remarks } = context;
  const declared = Object.entries(file.services).map(([name, service]) =>
    inService(name, () => serviceOf(name, service, sections)),
  );
  refuseUnbuilt(declared);
  const services = applyComposeNetworks(declared, context);
  const groups = groupsOf(services, remarks).map((group, at) => groupBlock(group, context, at === 0));
  if (services.some(({ ports, network }) => ports.length > 0 && network === 'bridge'))
    remarks.push('each published port accepts both TCP and UDP');
  for (const name of file.leftOut)
    remarks.push(`${name}: left out, since it belongs to another profile (-profile)`);
  remarks.push(...unreadRemarks([...tracked.unread(), ...file.otherKeys.map((key) => [key])]));
  const hcl = writeHcl([
    comment(`From a Compose file. Run it with: serai job run <this file>`),
    block('job', [options.job], [...attribute('type', 'service'), ...groups]),
  ]);
  return {
    hcl,
    secrets: context.secrets.fileText(),
    remarks: [...new Set(remarks)],
    before: [...context.before, ...context.secrets.commands(options.secretsFile)],
    hostNetworks: context.hostNetworks,
  };
}

function unreadRemarks(paths: readonly (readonly string[])[]): string[] {
  return paths.flatMap((path) => {
    const [section, name, ...keys] = path;
    if (section !== 'services') return [`"${path.join('.')}" is left out`];
    // Profiles were applied when the file was read.
    return keys[0] === 'profiles' ? [] : [`${name}: "${keys.join('.')}" is left out`];
  });
}

/** Runs `work`, and names the service in its errors. */
function inService<T>(name: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw new AppError('invalid', `service "${name}": ${AppError.from(error).message}`, { cause: error });
  }
}

function serviceOf(name: string, section: YamlMapping, all: ComposeFile['services']): ComposeService {
  const replicas = scalarString(mappingOf(section['deploy'])['replicas'] ?? section['scale']);
  const mode = scalarString(section['network_mode']) ?? 'bridge';
  const owner = networkOwnerOf(section);
  const isKnown =
    owner === undefined
      ? ['bridge', 'default', 'host', 'none'].includes(mode)
      : Object.hasOwn(all, owner) && networkOwnerOf(mappingOf(all[owner])) === undefined;
  if (!isKnown)
    throw new AppError(
      'invalid',
      `network_mode ${mode} cannot be converted: use bridge, host, none, or service:NAME of a service that has its own network`,
    );
  return {
    name,
    section,
    ports: portMappings(section['ports']),
    count: replicas === undefined ? 1 : Number(replicas),
    network: mode === 'host' || mode === 'none' ? mode : 'bridge',
  };
}

/** Warns about services with the same image and command, which probably listen on the same port. */
function twinRemarks(services: readonly ComposeService[]): string[] {
  const seen = new Map<string, string>();
  return services.flatMap(({ name, section: service }) => {
    if (service['command'] || service['entrypoint'] || service['network_mode']) return [];
    const image = scalarString(service['image'])?.replace(/[:@][^/]*$/, '') ?? '';
    const twin = seen.get(image);
    seen.set(image, twin ?? name);
    return twin === undefined
      ? []
      : [
          `${name}: has the image of ${twin}, and one network with it: give one of them another port to listen on`,
        ];
  });
}

function refuseUnbuilt(services: readonly ComposeService[]): void {
  const unbuilt = services.filter(({ section: { image } }) => scalarString(image) === undefined);
  if (unbuilt.length === 0) return;
  const lines = unbuilt.map(({ name, section: { build } }) => {
    const context = scalarString(build) ?? scalarString(mappingOf(build)['context']) ?? '.';
    return build === undefined
      ? `  ${name}: it names no image`
      : `  ${name}: docker build -t ${name}:1 ${context}, and add "image: ${name}:1" next to "build"; with several machines, push it to a registry that they all reach`;
  });
  throw new AppError(
    'invalid',
    `nothing is built here, so these services need an image:\n${lines.join('\n')}`,
  );
}

/** Groups the services. Two that listen on the same port cannot share a network. */
function groupsOf(services: readonly ComposeService[], remarks: string[]): ComposeService[][] {
  const shared = new Map<string, ComposeService[]>();
  const alone: ComposeService[][] = [];
  const taken = new Map<string, string>();
  for (const service of services.filter(({ section }) => networkOwnerOf(section) === undefined)) {
    const { name, network, count, ports, section } = service;
    const inside = [
      ...ports.map(({ target }) => target),
      ...stringList(section['expose']).map((port) => Number.parseInt(port, 10)),
    ].map((port) => `${network} ${port}`);
    const rival = inside.map((port) => taken.get(port)).find((other) => other !== undefined);
    if (count === 1 && (network === 'bridge' || network === 'internal') && rival === undefined) {
      for (const port of inside) taken.set(port, name);
      shared.set(network, [...(shared.get(network) ?? []), service]);
      continue;
    }
    alone.push([service]);
    if (network === 'none') continue;
    const why =
      network === 'host'
        ? 'it uses the network of the machine'
        : rival === undefined
          ? `it runs ${count} times`
          : `it listens on the same port as ${rival}`;
    remarks.push(
      `${name}: a group of its own, since ${why}. Others find it by a template with nomadService, not by its name`,
    );
  }
  return [...shared.values(), ...alone].map((group) => [
    ...group,
    ...group.flatMap(({ name, network }) =>
      services
        .filter(({ section }) => networkOwnerOf(section) === name)
        .map((each) => ({ ...each, network })),
    ),
  ]);
}

function groupBlock(group: readonly ComposeService[], context: StackContext, isFirst: boolean): HclNode {
  const { remarks, hostname } = context;
  const [first] = group;
  const name = group.length > 1 && isFirst ? 'stack' : (first?.name ?? 'stack');
  const lifecycles = composeLifecycles(group, remarks);
  remarks.push(...twinRemarks(group));
  const network = composeGroupNetwork(group, context);
  const local = new Set<string>();
  const tasks = group.map((service) => {
    const remark = (text: string): void => void remarks.push(`${service.name}: ${text}`);
    const task = inService(service.name, () =>
      convertService(service.name, service.section, {
        ...context,
        ...context.files,
        hosts: peerNames(service, group, remarks).map((host) => `${host}:127.0.0.1`),
        sharesNetwork: service.network !== 'host',
        lifecycle: lifecycles.get(service.name),
        port: network.firstPorts.get(service.name),
        remark,
        before: (command) => void context.before.add(command),
        usesLocalData: () => void local.add(service.name),
      }),
    );
    for (const key of keysWithSecrets(service.name, context))
      remark(`"${key}" appears to hold a secret, which anyone who can read the job sees`);
    return task;
  });
  if (local.size > 0)
    remarks.push(
      `group ${name} runs only on ${hostname}, where its data is. Stop the Compose stack first, without removing its volumes`,
    );
  const constraint = [...attribute('attribute', '${attr.unique.hostname}'), ...attribute('value', hostname)];
  return block(
    'group',
    [name],
    [
      ...attribute('count', first?.count === 1 ? undefined : first?.count),
      ...(local.size > 0 ? [block('constraint', [], constraint)] : []),
      network.block,
      ...tasks,
    ],
  );
}

/** Returns the keys of a service that hold a secret that could not be moved to the job's variable. */
function keysWithSecrets(name: string, { untracked, secretVariables }: StackContext): string[] {
  const secrets = [...secretVariables.values()];
  return ['command', 'entrypoint', 'healthcheck', 'labels', 'logging'].filter((key) => {
    const text = JSON.stringify(untracked[name]?.[key] ?? '');
    const hasVariable = secrets.some((secret) => text.includes(JSON.stringify(secret).slice(1, -1)));
    // Variables are replaced in commands.
    return hasVariable ? ['labels', 'logging'].includes(key) : containsCredential(text);
  });
}
