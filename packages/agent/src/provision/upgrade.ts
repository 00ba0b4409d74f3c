// SPDX-License-Identifier: MPL-2.0
// Upgrades machines one at a time. Tasks keep running and versions may be mixed, so an interruption leaves nothing to undo.

import { AppError, compareDottedVersions, retry, shellQuote } from '#base';
import { canSpareServer } from '#model';
import type { Cluster, Machine, Members, Session } from './dependencies.ts';
import { runDetached } from './detached.ts';
import {
  type AgentFacts,
  type Baseline,
  baselineFile,
  installProblems,
  unknownAgentProblem,
} from './facts.ts';
import { recordsOf, untilHealthy } from './health.ts';
import { about, forEachMachine, inspect, refuseProblems } from './inspect.ts';
import {
  checkConfiguration,
  install,
  isInstalled,
  previousPackage,
  reinstallPrevious,
  upload,
} from './install.ts';
import { type Installation, withPackages } from './packages.ts';
import { canServerGoBack, skipsRelease, versionProblems } from './versions.ts';

/** Time in milliseconds for which an upgraded machine must stay healthy. The leader's report lags by a few seconds. */
const stableMs = 10_000;
/** The same with an ingress, whose report from before the restart counts for that long. */
const ingressStableMs = 30_000;
/** Time in milliseconds for the servers to become able to spare the next one. After it, the upgrade stops. */
const quorumWaitMs = 60_000;

/** The machines of an upgrade. */
export interface UpgradePlan {
  /** Those that run the package already. */
  readonly done: readonly Installation[];
  /** The others, in order. */
  readonly pending: readonly Installation[];
  /** The names of the cluster's machines that are neither. */
  readonly leftOut: readonly string[];
}

/** Checks all machines, and puts them in order. @throws AppError if one can't be upgraded */
export async function planUpgrade(
  session: Session,
  machines: readonly Machine[],
  members: Members,
): Promise<UpgradePlan> {
  refuseProblems(machines, (machine) => hostProblems(machine, members));
  const all = await withPackages(session, machines);
  refuseProblems(all, ({ facts, package: { version } }) =>
    versionProblems(facts.agent?.runningVersion || facts.version, version),
  );

  const pending = inSafeOrder(
    all.filter((each) => !isDone(each)),
    members,
  );
  refuseProblems(pending.slice(0, 1), (first) => quorumProblems(first, members));

  const ids = machines.flatMap(({ facts }) => [facts.agent?.serverId, facts.agent?.nodeId]);
  const servers = members.servers.map(({ ID, Name }) => ({ ID, Name: Name.replace(/\.[^.]*$/, '') }));
  const leftOut = [...servers, ...members.nodes].filter(({ ID }) => !ids.includes(ID));
  refuseProblems(pending, (each) => cutOffProblems(each, leftOut, members));
  return { done: all.filter(isDone), pending, leftOut: [...new Set(leftOut.map(({ Name }) => Name))] };
}

/** Returns the machines that a server would refuse after its upgrade, whose tasks would then run twice. Pure. */
export function cutOffProblems(
  { facts, package: { version } }: Installation,
  leftOut: readonly { readonly ID: string; readonly Name: string }[],
  { versions }: Pick<Members, 'versions'>,
): string[] {
  if (!facts.agent?.serverId) return [];
  return leftOut.flatMap(({ ID, Name }) => {
    const from = versions?.get(ID);
    const isTooOld = from && compareDottedVersions(from, version) < 0 && skipsRelease(from, version);
    return isTooOld
      ? `with Serai ${version}, it would refuse ${Name}, which runs ${from}: upgrade or remove that machine first`
      : [];
  });
}

function isDone(installation: Installation): boolean {
  const { agent, baseline } = installation.facts;
  const runsIt = agent?.program === 'installed' && agent.runningVersion !== '';
  return isInstalled(installation) && !baseline && (runsIt || agent?.isStopped === true);
}

function hostProblems({ facts }: Machine, members: Members): string[] {
  const { server, node } = recordsOf(members, facts.agent);
  if (!server && !node) return [unknownAgentProblem(facts) ?? 'it is not a machine of this cluster'];
  if (facts.version === '' || facts.agent?.program === 'other')
    return ['its agent was not installed from the Debian package: upgrade it by hand'];
  return installProblems(facts);
}

/** Sorts machines: unhealthy servers, which the others need least, then followers, the leader, clients and failed clients. Pure. */
export function inSafeOrder<Item extends Machine>(machines: readonly Item[], members: Members): Item[] {
  const rank = ({ facts }: Machine): number => {
    const { server, node } = recordsOf(members, facts.agent);
    if (!server) return node?.Status === 'ready' ? 3 : 4;
    if (server.Leader) return 2;
    return server.Healthy ? 1 : 0;
  };
  return machines.toSorted((a, b) => rank(a) - rank(b));
}

/** Returns why a machine's agent must not restart now. Pure. */
export function quorumProblems({ facts }: Machine, members: Members): string[] {
  const { server } = recordsOf(members, facts.agent);
  const voters = Math.max(members.servers.length, facts.agent?.voters ?? 0);
  if (!server || canSpareServer(members.servers, server.ID, voters)) return [];

  const failed = members.servers.filter((each) => each !== server && !each.Healthy).map(({ Name }) => Name);
  return [
    `its restart would leave the servers without a quorum. Repair or replace ${failed.join(', ') || 'the server that is down'} (see "serai attention"), and run this command again`,
  ];
}

/** Returns what worked before an agent's upgrade and does not work now. Pure. */
export function regression(
  agent: AgentFacts,
  { parts }: Baseline,
  before: Members,
  now: Members,
): string | undefined {
  const old = recordsOf(before, agent);
  const { server, node } = recordsOf(now, agent);
  if ((old.server && !server) || (old.node && !node)) return 'the cluster no longer lists it';
  if (now.failureTolerance < before.failureTolerance)
    return `the servers tolerate ${now.failureTolerance} failures instead of ${before.failureTolerance}`;

  const broken = parts.find((name) => !workingParts(now, agent).includes(name));
  const part = broken === 'ingress' ? broken : `${broken} driver`;
  return broken && `its ${part} is no longer healthy (if that is intended, delete ${baselineFile} there)`;
}

function workingParts(members: Members, agent: AgentFacts | undefined): string[] {
  const { node } = recordsOf(members, agent);
  const drivers = Object.entries(node?.Drivers ?? {}).flatMap(([name, { Healthy }]) =>
    Healthy ? [name] : [],
  );
  return node && members.ingresses.includes(node.ID) ? [...drivers, 'ingress'] : drivers;
}

/** Returns what a machine must match after its upgrade. A repeated run keeps the first one's, so that it accepts no damage. Pure. */
export function baselineOf({ facts }: Machine, members: Members): Baseline {
  return facts.baseline ?? { version: facts.version, parts: workingParts(members, facts.agent) };
}

/** Carries out a plan, and calls `beforeEach` before each machine. @throws AppError at the first failure */
export async function upgradeMachines(
  session: Session,
  cluster: Cluster,
  { pending }: UpgradePlan,
  beforeEach: () => Promise<void>,
): Promise<void> {
  await forEachMachine(session, pending, async (installation) => {
    await upload(session, installation);
    await checkConfiguration(installation);
  });

  const remaining = new Set(pending);
  while (remaining.size > 0) {
    await beforeEach();
    const { next, before } = await awaitNext(session, cluster, [...remaining]);
    remaining.delete(next);
    await upgradeMachine(session, cluster, next, before).catch(async (error: unknown) => {
      session.signal.throwIfAborted();
      const lines = [
        about(next.host, AppError.from(error).message),
        '',
        stopText([...remaining]),
        ...(await afterFailure(session, cluster, next, before, error)),
      ];
      throw new AppError('unavailable', lines.join('\n'));
    });
  }
}

/** Returns the machine whose turn it is, once the cluster can spare it. A busy server can fail a single health check. */
export function awaitNext<Item extends Machine>(
  session: Pick<Session, 'clock' | 'signal' | 'report'>,
  cluster: Pick<Cluster, 'members'>,
  remaining: readonly Item[],
): Promise<{ readonly next: Item; readonly before: Members }> {
  const onWait = (waits: number): void => {
    if (waits === 0) session.report('Waiting until the servers can spare the next machine');
  };
  return retry(session, { everyMs: 2_000, forMs: quorumWaitMs, when: () => true, onWait }, async () => {
    const before = await cluster.members();
    // The leader may have changed.
    const [next] = inSafeOrder(remaining, before) as [Item];
    const [problem] = quorumProblems(next, before);
    if (problem) throw new AppError('unavailable', about(next.host, problem));
    return { next, before };
  });
}

async function upgradeMachine(
  session: Session,
  cluster: Cluster,
  installation: Installation,
  before: Members,
): Promise<void> {
  const { host, package: wanted } = installation;
  const baseline = baselineOf(installation, before);
  await host.run(`cat >${baselineFile}`, { input: [baseline.version, ...baseline.parts].join(' ') });
  await install(session, installation);

  const isStopped = installation.facts.agent?.isStopped;
  if (!isStopped)
    await verify(session, cluster, installation, (agent, now) => regression(agent, baseline, before, now));
  await host.run(`rm -f ${baselineFile}`);
  session.report(`${isStopped ? 'still stopped' : 'healthy'}, with Serai ${wanted.version}`, host);
}

/** Waits until the agent runs the installed files, is healthy, and has no regression. */
async function verify(
  session: Session,
  cluster: Cluster,
  { host, package: wanted }: Installation,
  regressionOf: (agent: AgentFacts, now: Members) => string | undefined,
): Promise<void> {
  // The package does not restart a failed agent, nor any under a policy-rc.d that forbids it.
  const installed = await inspect(session, host);
  if (installed.facts.agent?.program === 'replaced' || installed.facts.agent?.pid === 0)
    await runDetached(host, 'systemctl restart serai');

  session.report('waiting until it is healthy', host);
  const problem = (agent: AgentFacts, now: Members): string | undefined =>
    agent.program === 'installed' && agent.runningVersion === wanted.version
      ? regressionOf(agent, now)
      : `the agent still runs its earlier build, ${agent.runningVersion}`;
  const hasIngress = installed.facts.baseline?.parts.includes('ingress');
  await untilHealthy(session, cluster, installed, {
    stableMs: hasIngress ? ingressStableMs : stableMs,
    problem,
  });
}

function stopText(untouched: readonly Machine[]): string {
  const names = untouched.map((each) => each.host.name).join(', ');
  return `The upgrade has stopped${names && ` before ${names}`}. Fix the cause and run this command again.`;
}

/** Rolls back a failed upgrade if the new agent doesn't start. Returns messages with the result, or how to roll back. */
async function afterFailure(
  session: Session,
  cluster: Cluster,
  installation: Installation,
  before: Members,
  error: unknown,
): Promise<string[]> {
  const { version } = baselineOf(installation, before);
  const announced = await cluster.serverVersions().catch(() => []);
  if (installation.facts.agent?.serverId && !canServerGoBack(version, announced))
    return [
      `All servers have started the new release, so the only way back to ${version} is the snapshot from before the upgrade. See "Downgrade" in the upgrade guide.`,
    ];
  return (await hasFailedToStart(session, installation, error))
    ? await goBack(session, cluster, installation, before)
    : await advice(installation, before);
}

const hasPreviousPackage = ({ host }: Machine): Promise<boolean> =>
  host.run(`test -e ${previousPackage}`).then(
    () => true,
    () => false,
  );

/** Whether a machine has the new package and the previous one, and its agent does not run or keeps crashing. */
async function hasFailedToStart(
  session: Session,
  installation: Installation,
  error: unknown,
): Promise<boolean> {
  const now = await inspect(session, installation.host).catch(() => undefined);
  if (!now || !isInstalled({ ...installation, facts: now.facts })) return false;
  const isDown = !now.facts.agent?.runningVersion || AppError.from(error).context['isCrashing'] === true;
  return isDown && (await hasPreviousPackage(installation));
}

/** Reinstalls the previous package, and returns what came of it. */
async function goBack(
  session: Session,
  cluster: Cluster,
  installation: Installation,
  before: Members,
): Promise<string[]> {
  const { host } = installation;
  const { version } = baselineOf(installation, before);
  session.report(`its agent does not start: going back to Serai ${version}`, host);
  try {
    await reinstallPrevious(installation);
    await untilHealthy(session, cluster, installation, { stableMs: 0 });
    return [`${host.name} went back to Serai ${version}, and is healthy.`];
  } catch (error) {
    session.signal.throwIfAborted();
    return [`${host.name} could not go back to Serai ${version} either: ${AppError.from(error).message}`];
  }
}

async function advice(installation: Installation, before: Members): Promise<string[]> {
  const { host, facts } = installation;
  const isKept = await hasPreviousPackage(installation);
  const { version } = baselineOf(installation, before);
  const file = isKept ? previousPackage : shellQuote(`./serai_${version}_${facts.arch}.deb`);
  return [
    `To go back instead, ${isKept ? '' : 'copy the earlier package there and '}run this as root on ${host.name}:`,
    `  apt-get install -y --reinstall --allow-downgrades ${file}; systemctl restart serai`,
    'For the machines that were upgraded before it, see "Downgrade" in the upgrade guide.',
  ];
}
