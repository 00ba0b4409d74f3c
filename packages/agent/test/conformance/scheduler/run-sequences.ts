// SPDX-License-Identifier: MPL-2.0
// Runs sequences on one server, all in lockstep and each in its own datacenter, and describes the state after every step.

import type { AllocListStub, Deployment, Evaluation, Job, JobListStub, NodeListStub } from '@serai/api';
import { must } from '#base';
import type { Facts } from '../nomad/compare.ts';
import { type Cluster, mapLimited } from './cluster.ts';
import { jobOf, type NodeName, type Sequence, type Spec, type Step } from './sequences.ts';
import { largeNode, SimulatedNode } from './simulated-node.ts';

/** Maximum number of times that the nodes report after one step. */
const maxRounds = 20;

/** Returns the facts after the first submission and after each step, by sequence name. */
export async function runSequences(
  cluster: Cluster,
  sequences: readonly Sequence[],
): Promise<Record<string, Facts[]>> {
  const runs = sequences.map((sequence) => new Run(cluster, sequence));
  await mapLimited(
    runs.flatMap(({ nodes }) => nodes),
    (node) => node.connect(),
  );
  for (let at = 0; runs.some(({ steps }) => at < steps.length); at++) {
    const due = runs.filter(({ steps }) => at < steps.length);
    await mapLimited(due, (run) => run.act(must(run.steps[at], 'step')));
    let busy = due;
    for (let round = 0; round < maxRounds && busy.length > 0; round++) {
      await cluster.idle();
      const reported = await mapLimited(busy, (run) => run.sync());
      busy = busy.filter((_, i) => reported[i]);
    }
    const shared = await sharedLists(cluster);
    await mapLimited(due, (run) => run.observe(shared, busy.includes(run)));
  }
  return Object.fromEntries(runs.map(({ name, seen }) => [name, seen]));
}

interface SharedLists {
  readonly jobs: ReadonlyMap<string, readonly JobListStub[]>;
  readonly nodes: ReadonlyMap<string, readonly NodeListStub[]>;
  readonly allocs: ReadonlyMap<string, readonly AllocListStub[]>;
  readonly deployments: ReadonlyMap<string, readonly Deployment[]>;
  readonly blocked: ReadonlyMap<string, readonly Evaluation[]>;
}

async function sharedLists({ http }: Cluster): Promise<SharedLists> {
  const list = async <T>(path: string, key: (item: T) => string): Promise<Map<string, T[]>> =>
    Map.groupBy(must((await http<T[]>(`GET ${path}`)).value, path), key);
  const jobId = ({ JobID }: { readonly JobID: string }): string => JobID;
  return {
    jobs: await list<JobListStub>('jobs', ({ ID }) => ID),
    nodes: await list<NodeListStub>('nodes', ({ Datacenter }) => Datacenter),
    allocs: await list<AllocListStub>('allocations?task_states=false', jobId),
    deployments: await list<Deployment>('deployments', jobId),
    blocked: await list<Evaluation>('evaluations?status=blocked', jobId),
  };
}

class Run {
  readonly name: string;
  readonly steps: readonly Step[];
  readonly nodes: readonly SimulatedNode[];
  readonly seen: Facts[] = [];
  readonly #http: Cluster['http'];
  #spec: Spec;
  #response = '';

  constructor(cluster: Cluster, { name, spec, steps }: Sequence) {
    this.name = name;
    this.steps = [{ do: 'run', change: {} }, ...steps];
    this.nodes = ['a', 'b', 'c'].map((node) => new SimulatedNode(cluster, largeNode(name, node)));
    this.#http = cluster.http;
    this.#spec = spec;
  }

  async act(step: Step): Promise<void> {
    this.#response = String((await this.#send(step))?.status ?? '');
  }

  /** Lets all nodes fetch before any reports. Returns whether one had something to report. */
  async sync(): Promise<boolean> {
    const news = await Promise.all(this.nodes.map((node) => node.pull()));
    await Promise.all(this.nodes.map((node, i) => node.report(news[i] ?? [])));
    return news.flat().length > 0;
  }

  async #send(step: Step): Promise<{ readonly status: number } | undefined> {
    const { name } = this;
    const http = this.#http;
    switch (step.do) {
      case 'run':
        this.#spec = { ...this.#spec, ...step.change };
        return http('PUT jobs', { Job: jobOf(name, this.#spec) });
      case 'start': {
        const { value: job } = await http<Job>(`GET job/${name}`);
        return http('PUT jobs', { Job: job ? { ...job, Stop: false } : jobOf(name, this.#spec) });
      }
      case 'scale':
        return http(`PUT job/${name}/scale`, { Count: step.count, Target: { Group: 'g' } });
      case 'revert': {
        const { value: job } = await http<Job>(`GET job/${name}`);
        return http(`PUT job/${name}/revert`, {
          JobID: name,
          JobVersion: Math.max(0, (job?.Version ?? 0) - 1),
        });
      }
      case 'stop':
      case 'purge':
        return http(`DELETE job/${name}?purge=${step.do === 'purge'}`);
      case 'reschedule':
        return http(`PUT job/${name}/evaluate`, { JobID: name, EvalOptions: { ForceReschedule: true } });
      case 'promote':
      case 'fail deployment': {
        const id = (await http<Deployment>(`GET job/${name}/deployment`)).value?.ID;
        const verb = step.do === 'promote' ? 'promote' : 'fail';
        return id ? http(`PUT deployment/${verb}/${id}`, { DeploymentID: id, All: true }) : undefined;
      }
      case 'drain':
      case 'force drain': {
        const DrainSpec = { Deadline: step.do === 'drain' ? 7_200e9 : -1 };
        return http(`PUT node/${this.#node(step.node).node.ID}/drain`, { DrainSpec });
      }
      case 'stop alloc': {
        const [first] = this.#running();
        // As Nomad's Go client does.
        const query = this.#spec.type === 'batch' ? '?reschedule=true' : '';
        return first && http(`PUT allocation/${first.alloc.ID}/stop${query}`);
      }
      default:
        await this.#happen(step);
        return undefined;
    }
  }

  async #happen(step: Step): Promise<void> {
    if (step.do === 'node down') await this.#node(step.node).disconnect();
    else if (step.do === 'restore nodes')
      for (const node of this.nodes) {
        if (node.isDown) await node.connect();
        else await this.#http(`PUT node/${node.node.ID}/drain`, { DrainSpec: null, MarkEligible: true });
      }
    else
      for (const { node, alloc } of this.#running().slice(0, step.do === 'finish all' ? undefined : 1))
        node.end(alloc.ID, step.do === 'fail task' ? 'failed' : 'finished');
  }

  #node(name: NodeName): SimulatedNode {
    return must(
      this.nodes.find(({ node }) => node.Name === name),
      name,
    );
  }

  /** The running allocations by name, then newest version first, then by node. */
  #running(): { node: SimulatedNode; alloc: SimulatedNode['running'][number] }[] {
    return this.nodes
      .flatMap((node) => (node.isDown ? [] : node.running.map((alloc) => ({ node, alloc }))))
      .sort(
        ({ alloc: a }, { alloc: b }) =>
          a.Name.localeCompare(b.Name) || (b.Job?.Version ?? 0) - (a.Job?.Version ?? 0),
      );
  }

  async observe(shared: SharedLists, isRestless: boolean): Promise<void> {
    const { name } = this;
    const versions =
      (await this.#http<{ Versions: Job[] }>(`GET job/${name}/versions`)).value?.Versions ?? [];
    const [job] = versions;
    const [listed] = shared.jobs.get(name) ?? [];
    const summary = listed?.JobSummary?.Summary?.['g'];
    const allocs = shared.allocs.get(name) ?? [];
    const isLive = (alloc: AllocListStub): boolean => ['pending', 'running'].includes(alloc.ClientStatus);
    const deployments = (shared.deployments.get(name) ?? []).toSorted(
      (a, b) => a.CreateIndex - b.CreateIndex,
    );
    const state = deployments.at(-1)?.TaskGroups?.['g'];
    this.seen.push({
      response: this.#response + (isRestless ? ' never at rest' : ''),
      runs: tally(this.nodes.flatMap(({ started }) => started.map((each) => each.slice(name.length + 2)))),
      running: tally(allocs.filter(isLive).map((alloc) => `v${alloc.JobVersion}${marks(alloc)}`)),
      where: tally(allocs.filter(isLive).map(({ NodeName }) => NodeName)),
      ended: tally(
        allocs.flatMap((alloc) => (isLive(alloc) ? [] : [`${alloc.DesiredStatus}/${alloc.ClientStatus}`])),
      ),
      job: job ? `v${job.Version} count ${job.TaskGroups?.[0]?.Count}${job.Stop ? ' stopped' : ''}` : '',
      status: listed?.Status ?? '',
      stable: versions.flatMap(({ Stable, Version }) => (Stable ? [`v${Version}`] : [])).join(' '),
      deployments: deployments.map(({ JobVersion, Status }) => `v${JobVersion} ${Status}`).join(', '),
      description: deployments.at(-1)?.StatusDescription ?? '',
      progress: numbers(state, [
        'DesiredTotal',
        'DesiredCanaries',
        'PlacedAllocs',
        'HealthyAllocs',
        'UnhealthyAllocs',
        'Promoted',
      ]),
      summary: numbers(summary, ['Starting', 'Running', 'Complete', 'Failed', 'Lost', 'Unknown']),
      queued: numbers(summary, ['Queued']),
      blocked: shared.blocked.has(name) ? 'yes' : '',
      nodes: tally((shared.nodes.get(name) ?? []).flatMap(nodeMarks)),
    });
  }
}

function marks({ DeploymentStatus: health, DesiredStatus }: AllocListStub): string {
  const canary = health?.Canary ? ' canary' : '';
  return `${canary}${health?.Healthy === false ? ' unhealthy' : ''}${DesiredStatus === 'run' ? '' : ' stopping'}`;
}

function nodeMarks({ Name, Status, Drain, SchedulingEligibility }: NodeListStub): string[] {
  const all = [Status, Drain ? 'draining' : SchedulingEligibility];
  return all.filter((mark) => mark !== 'ready' && mark !== 'eligible').map((mark) => `${Name} ${mark}`);
}

/** Counts equal strings: `a×2, b`. */
function tally(items: readonly string[]): string {
  return [...Map.groupBy(items.toSorted(), (item) => item)]
    .map(([item, { length }]) => (length > 1 ? `${item}×${length}` : item))
    .join(', ');
}

/** Lists the fields that are not zero or false. */
function numbers<T>(of: T | undefined, keys: readonly (keyof T & string)[]): string {
  return keys.flatMap((key) => (of?.[key] ? [`${key} ${of[key]}`] : [])).join(', ');
}
