// SPDX-License-Identifier: MPL-2.0
// Takes bare hosts into a cluster, and creates the cluster if there is none. It never resets or upgrades an agent.

import { isIPv4 } from 'node:net';
import { ApiError, networkNoteLabels } from '@serai/api';
import { poll, retry, shellQuote, UsageError } from '#base';
import { chooseAddress, privateNetworkWarnings, probe, targetsOf } from './addresses.ts';
import type { Cluster, Machine, Members, Session } from './dependencies.ts';
import { runDetached } from './detached.ts';
import { certificatesIn, installProblems, unknownAgentProblem } from './facts.ts';
import { recordsOf, untilHealthy } from './health.ts';
import { forEachMachine, refuseProblems } from './inspect.ts';
import { install, installDocker, upload } from './install.ts';
import { withPackages } from './packages.ts';
import { applySettings, changeableSettings, differingSettings } from './settings.ts';
import type { RemoteHost } from './ssh.ts';
import { awaitNext } from './upgrade.ts';
import { joinVersionProblems } from './versions.ts';

/** Time in milliseconds for a cluster to respond while one of its servers restarts. */
const clusterTimeoutMs = 90_000;
/** Time in milliseconds for a new node to detect its container engine. After it, the command exits with 2. */
const driverTimeoutMs = 45_000;

/** What the new machines are to be, and which cluster they join. */
export interface AddRequest {
  readonly isServer: boolean;
  readonly runsTasks: boolean;
  readonly hasIngress: boolean;
  /** The region of a new cluster. */
  readonly region: string;
  /** Further flags of "serai up" and "serai join". */
  readonly flags: readonly string[];
  /** The cluster that the CLI is connected to, if any. */
  readonly connected: { readonly cluster: Cluster; readonly caPem: string } | undefined;
  /** Returns the cluster of a server, which is asked through that machine's own CLI. */
  readonly clusterOf: (host: RemoteHost) => Cluster;
  /** Called with the machines that are ready so far, after each. */
  readonly onReady: (machines: readonly Machine[]) => Promise<void>;
  /** Shows a plan, and returns whether to carry it out. `reconfigured` names the members that get other settings. */
  readonly approve: (lines: readonly string[], reconfigured?: readonly string[]) => Promise<boolean>;
}

/** What happens to one machine. */
interface Step extends Machine {
  readonly action: 'create' | 'join' | 'readdress' | 'keep';
  /** The address that it is to advertise, if it was chosen. */
  readonly address: string | undefined;
}

/** A machine that is a member of the cluster. */
export interface AddedMachine extends Machine {
  /** How it differs from the request. */
  readonly shortfalls: readonly string[];
}

/** Returns the machines as members of the cluster, or undefined if the plan was not approved. */
export async function addMachines(
  session: Session,
  machines: readonly [Machine, ...Machine[]],
  request: AddRequest,
): Promise<AddedMachine[] | undefined> {
  const seed = seedOf(machines);
  const cas = request.connected ? certificatesIn(request.connected.caPem) : (seed?.facts.agent?.cas ?? []);
  refuseProblems(machines, (machine) => problemsOf(machine, machines, request, cas));
  if (!request.connected && !seed && !request.isServer)
    throw new UsageError(
      'this CLI is connected to no cluster: pass -server to create one, or name one of its servers too',
    );

  const stopped = machines.filter(({ facts }) => facts.agent?.pid === 0);
  if (stopped.length > 0) {
    if (!(await request.approve(stopped.map(({ host }) => `${host.name}: first start its agent`))))
      return undefined;
    await forEachMachine(session, stopped, (machine) => runDetached(machine.host, upCommand(machine)));
  }

  const cluster = request.connected?.cluster ?? request.clusterOf((seed ?? machines[0]).host);
  const members =
    request.connected || seed ? await patiently(session, () => cluster.allMembers()) : undefined;
  const { steps, warnings } = await planSteps(session, machines, request, members);
  refuseProblems(steps, ({ action, facts }) =>
    action === 'readdress' && facts.version === ''
      ? ['it needs another address, but has no Debian package: run "serai up -advertise=<address>" there']
      : [],
  );

  const installations = await withPackages(session, machines.filter(isBare));
  refuseProblems(installations, (each) =>
    joinVersionProblems(each.package.version, members?.versions?.values() ?? []),
  );
  const packages = new Set(installations.map((each) => `Package: ${each.package.path}`));
  const lines = [...packages, ...steps.flatMap((step) => describe(step, request)), ...warnings];
  const reconfigured = steps
    .filter((step) => changesOf(step, request).length > 0)
    .map(({ host }) => host.name);
  if (!(await request.approve(lines, reconfigured))) return undefined;

  await forEachMachine(session, installations, async (installation) => {
    await upload(session, installation);
    if (request.runsTasks) await installDocker(session, installation);
    await install(session, installation);
  });

  const added: AddedMachine[] = [];
  for (const step of steps) {
    added.push(...(await forEachMachine(session, [step], () => carryOut(session, cluster, step, request))));
    await request.onReady(added);
  }
  return added;
}

const isBare = ({ facts }: Machine): boolean => facts.agent === undefined;

const changesOf = ({ facts }: Machine, { flags }: Pick<AddRequest, 'flags'>): string[] =>
  Object.entries(changeableSettings(facts, flags)).map(([name, value]) => `-${name}=${value}`);

/** Returns a server among the machines, or one whose first start was interrupted before it had a role. */
const seedOf = (machines: readonly Machine[]): Machine | undefined =>
  machines.find(({ facts }) => facts.agent?.serverId) ??
  machines.find(({ facts }) => facts.agent?.nodeId === '');

/** Returns why a machine can't be added to the cluster that has the CAs `cas`. Pure. */
export function problemsOf(
  machine: Machine,
  all: readonly Machine[],
  request: Pick<AddRequest, 'isServer' | 'runsTasks' | 'hasIngress' | 'flags' | 'connected'>,
  cas: readonly string[],
): string[] {
  const { agent, hostname } = machine.facts;
  if (agent) {
    const isUnfinished = agent.cas.length === 0 && agent.runningVersion === '';
    if (isUnfinished || agent.cas.some((ca) => cas.includes(ca))) {
      const taken = changesOf(machine, request).includes('-ingress=true')
        ? portProblems(machine, [80, 443])
        : [];
      // A member may be named only for its address, or to connect the CLI. The plan then lists the differences.
      return all.some(isBare) || !request.connected ? taken : [...taken, ...unmetFlags(machine, request)];
    }
    return [
      cas.length === 0
        ? 'it belongs to a cluster: name one of its servers too, or connect this CLI to it'
        : 'it belongs to another cluster: leave it out, or remove it from that cluster with "serai machine remove", or "serai reset" there',
    ];
  }

  const unknown = unknownAgentProblem(machine.facts);
  if (unknown) return [unknown];

  const twin = all.find((other) => other !== machine && other.facts.hostname === hostname);
  return [
    ...installProblems(machine.facts),
    ...(request.runsTasks && machine.facts.hasDockerSnap ? [snapProblem] : []),
    ...(twin ? [nameProblem(hostname, twin.host.name)] : []),
    ...portProblems(machine, [4646, ...(request.hasIngress ? [80, 443] : [])]),
  ];
}

const snapProblem =
  'its Docker is a snap, which cannot mount the directories of tasks: run "snap remove docker" there, which deletes its containers and volumes. This command then installs Docker';

const portProblems = ({ facts }: Machine, ports: readonly number[]): string[] =>
  ports
    .filter((port) => facts.listeningPorts.includes(port))
    .map((port) => `another program listens on port ${port}: "ss -ltnp" shows which`);

/** Returns how a member differs from the flags, without the settings that are about to be `changed`. */
function unmetFlags(
  { facts }: Machine,
  { isServer, flags }: Pick<AddRequest, 'isServer' | 'flags'>,
  changed = changeableSettings(facts, flags),
): string[] {
  const { agent } = facts;
  if (!agent?.runningVersion) return [];
  const problems = Object.keys(differingSettings(facts, flags))
    .filter((name) => !(name in changed))
    .map(
      (name) =>
        `it is a member with -${name}=${agent.settings[name]}: change its configuration, and run "systemctl restart serai" there`,
    );
  if (isServer && agent.serverId === '')
    problems.unshift(
      'it is a client: to make it a server, run "serai machine remove" for it, and add it again',
    );
  return problems;
}

const nameProblem = (hostname: string, other: string): string =>
  `${other} is also named ${hostname}: rename this machine with "hostnamectl set-hostname NAME"`;

/** Returns how a machine's own files contradict the cluster's list of agents. Pure. */
export function membershipProblems({ facts: { agent, hostname } }: Machine, members: Members): string[] {
  if (agent) {
    const { server, node } = recordsOf(members, agent);
    if (server || node || (agent.serverId === '' && agent.nodeId === '')) return [];
    return [
      `the cluster does not list its agent. If it was removed, run "serai reset" there. Otherwise see ${agent.dataDir}/log/serai.log`,
    ];
  }

  const namesake = members.nodes.find(({ Name }) => Name === hostname);
  if (!namesake) return [];
  return namesake.Status === 'ready'
    ? [nameProblem(hostname, 'a node of the cluster')]
    : [
        `the cluster still has a node of this name: first run "serai machine remove ${namesake.ID.slice(0, 8)}"`,
      ];
}

/** Returns the steps in order: members first, since new machines may need their new addresses. */
async function planSteps(
  session: Session,
  machines: readonly Machine[],
  { isServer, runsTasks }: AddRequest,
  members: Members | undefined,
): Promise<{ readonly steps: Step[]; readonly warnings: string[] }> {
  const bare = machines.filter(isBare);
  if (members) refuseProblems(machines, (machine) => membershipProblems(machine, members));

  const founder = members ? undefined : bare[0];
  const newServers = isServer ? bare : [];
  const targets = targetsOf(members?.servers ?? [], machines, newServers);
  session.report('Testing the connections between the machines');
  const failures = await probe(session, machines, targets);
  const chosen = targets.map((target) => ({ ...target, address: chooseAddress(target, failures) }));
  // Otherwise "serai join" finds a new server's address, by having a server connect back.
  const areAllPairsTested = machines.length > 1 && targets.every(({ machine }) => machine);

  const steps = [...machines.filter((machine) => !isBare(machine)), ...bare].map((machine): Step => {
    const { address, current } = chosen.find((target) => target.machine === machine) ?? {};
    if (!isBare(machine)) return { ...machine, address, action: address === current ? 'keep' : 'readdress' };
    const action = machine === founder ? 'create' : 'join';
    return { ...machine, action, address: areAllPairsTested ? address : undefined };
  });
  return { steps, warnings: runsTasks ? privateNetworkWarnings(targets, failures) : [] };
}

function describe(step: Step, request: AddRequest): string[] {
  const { host, facts, action, address } = step;
  const changes = changesOf(step, request);
  const { isServer, runsTasks } = request;
  const programs = runsTasks && !facts.hasContainerEngine ? 'Serai and Docker' : 'Serai';
  const at = address ? ` at ${address}` : '';
  const texts = {
    create: `install ${programs}, and create the cluster as its first server${at}`,
    join: `install ${programs}, and join as a ${isServer ? 'server' : 'client'}${at}`,
    readdress: `restart the server${at}, which all machines reach. Its tasks keep running`,
    keep: `is a ${facts.agent?.serverId ? 'server' : 'client'} already, and keeps its version${changes.length > 0 ? '' : ' and settings'}`,
  };
  const warnings = unmetFlags(step, request).map((problem) => `WARNING: ${problem}`);
  const restart = changes.length > 0 ? [`restart its agent with ${changes.join(' ')}`] : [];
  return [texts[action], ...restart, ...warnings].map((line) => `${host.name}: ${line}`);
}

const commandLine = (...words: readonly string[]): string => ['serai', ...words.map(shellQuote)].join(' ');

const upCommand = ({ facts }: Machine, ...flags: readonly string[]): string =>
  commandLine('up', `-data-dir=${facts.agent?.dataDir}`, ...flags);

/** The first server restarts when the second joins, and one that was stopped needs time to find a leader. */
function patiently<T>(session: Session, request: () => Promise<T>): Promise<T> {
  const when = (error: unknown): boolean => !(error instanceof ApiError && error.status < 500);
  return retry(session, { everyMs: 2_000, forMs: clusterTimeoutMs, when }, request);
}

/** Restarts a member's agent once the cluster can spare it, and holds the lock until it is healthy again. */
function restartSafely<T>(
  session: Session,
  cluster: Cluster,
  machine: Machine,
  restart: () => Promise<T>,
): Promise<T> {
  return cluster.whileLocked(async () => {
    await awaitNext(session, cluster, [machine]);
    const result = await restart();
    await untilHealthy(session, cluster, machine, { stableMs: 0 });
    return result;
  });
}

async function carryOut(
  session: Session,
  cluster: Cluster,
  step: Step,
  request: AddRequest,
): Promise<AddedMachine> {
  const { host, facts, action, address } = step;
  // An agent with a single address finds it by itself, and then follows its changes.
  const isEvident = facts.addresses.filter((each) => isIPv4(each)).join() === address;
  const flags = [...request.flags, ...(address && !isEvident ? [`-advertise=${address}`] : [])];
  let output = '';

  const changes = changesOf(step, request);
  if (changes.length > 0) {
    if (changes.includes('-ingress=true') && facts.agent?.nodeId)
      await cluster.admitIngress(facts.agent.nodeId);
    await restartSafely(session, cluster, step, () => {
      session.report(`restarting with ${changes.join(' ')}`, host);
      return applySettings(step, changeableSettings(facts, request.flags));
    });
  }

  if (action === 'readdress') {
    session.report(`changing its address to ${address}`, host);
    output = await restartSafely(session, cluster, step, () =>
      runDetached(host, upCommand(step, `-advertise=${address}`)),
    );
  } else if (action === 'create') {
    session.report('creating the cluster', host);
    output = await runDetached(host, commandLine('up', `-region=${request.region}`, ...flags));
  } else if (action === 'join') {
    session.report('joining', host);
    const role = request.isServer ? 'server' : 'client';
    const { servers } = await patiently(session, () => cluster.members());
    const { token, region } = await patiently(session, () => cluster.joinToken(role, request));
    const command = commandLine('join', `-server=${request.isServer}`, `-region=${region}`, ...flags, '-');
    output = await runDetached(
      host,
      command,
      `${token.reveal()}@${servers.find(({ Leader }) => Leader)?.Address}`,
    );
  }

  const labels = ['WARNING', 'Install', ...Object.values(networkNoteLabels)].join('|');
  for (const warning of output.match(new RegExp(`(?<=^(==> )?)(${labels}).*(\n .*)*`, 'gm')) ?? [])
    session.report(warning.replace(/(?<! ) += /, ': '), host);
  const needsNode = request.runsTasks && isBare(step);
  const member = await untilHealthy(session, cluster, step, {
    stableMs: 0,
    problem: (agent, members) =>
      needsNode && !recordsOf(members, agent).node ? 'its node has not registered' : undefined,
  });
  session.report(`ready, with Serai ${member.facts.agent?.runningVersion}`, host);
  const shortfalls = needsNode
    ? await containerProblems(session, cluster, member)
    : unmetFlags(isBare(step) ? step : member, request, {});
  return { ...member, shortfalls };
}

/** Returns why a new node can't run containers. It can be ready before its driver is. */
async function containerProblems(session: Session, cluster: Cluster, { facts }: Machine): Promise<string[]> {
  let description = '';
  const isHealthy = await poll(session, { everyMs: 2_000, forMs: driverTimeoutMs }, async () => {
    const drivers = recordsOf(await patiently(session, () => cluster.members()), facts.agent).node?.Drivers;
    description = drivers?.['docker']?.HealthDescription ?? '';
    return Boolean(drivers?.['docker']?.Healthy || drivers?.['podman']?.Healthy);
  });
  return isHealthy ? [] : [`it cannot run containers: ${description}`];
}
