// SPDX-License-Identifier: MPL-2.0
// Measures placements per second for one evaluation of 1,000 allocations on 5,000 nodes, in memory on one core, from
// the evaluation to a plan with all allocation rows. The fleet is reused between evaluations, as a worker does. Prints
// one JSON line per case with the median, best and worst run. Uses CPU time, so that other processes on the machine
// have little effect.

import { type Job, make, type Node, type NodeResources, SchedulerConfiguration } from '@serai/api';
import { seededRandom, systemClock } from '#base';
import { acceptPlan, newFleet, processEvalSync, type StateView } from '#scheduler';
import { mockBatchJob, mockEvalOf, mockJob, mockNode, mockNodeResources, mockTaskGroup } from '#testing';
import { recordFigure } from './figures.ts';

const nodeCount = 5_000;
const placements = 1_000;
/** Number of runs per case, including the warm-up runs. */
const runs = 41;
const warmUps = 10;

interface BenchCase {
  readonly name: string;
  readonly job: Job;
}

function fleetOfNodes(): Node[] {
  const random = seededRandom(7);
  return Array.from({ length: nodeCount }, (_, i) => {
    const ip = `10.${(i >> 16) & 255}.${(i >> 8) & 255}.${i & 255}`;
    const resources: NodeResources = mockNodeResources({}, ip);
    return mockNode({
      ID: random.uuid(),
      Name: `node-${i}`,
      Datacenter: `dc${(i % 3) + 1}`,
      Meta: { rack: `r${i % 50}` },
      NodeResources: resources,
    });
  });
}

function stateOf(nodes: readonly Node[], job: Job): StateView {
  const byId = new Map(nodes.map((node) => [node.ID, node]));
  const config = make(SchedulerConfiguration, { SchedulerAlgorithm: 'binpack' });
  return {
    index: 1,
    nodes: () => nodes,
    node: (id) => byId.get(id),
    allocsByNode: () => [],
    allocsByJob: () => [],
    allocsIncludingPurged: () => [],
    deploymentsIncludingPurged: () => [],
    job: () => job,
    jobVersion: () => job,
    latestDeployment: () => undefined,
    nodePool: () => undefined,
    schedulerConfig: () => config,
  };
}

function cases(): BenchCase[] {
  const everywhere = { Datacenters: ['*'] };
  const group = mockTaskGroup({ Count: placements });
  const service = mockJob({ ...everywhere, TaskGroups: [group] });
  const batch = mockBatchJob(everywhere);
  const workers = (batch.TaskGroups ?? []).map((item) => ({ ...item, Count: placements }));
  const regexp = { LTarget: '${attr.kernel.version}', RTarget: '^6\\.[0-9]+', Operand: 'regexp' };
  const spread = { Attribute: '${node.datacenter}', Weight: 100, SpreadTarget: null };
  return [
    { name: 'service with ports', job: service },
    { name: 'batch', job: { ...batch, TaskGroups: workers } },
    { name: 'service with regexp', job: { ...service, Constraints: [regexp] } },
    { name: 'service with spread', job: { ...service, Spreads: [spread] } },
  ];
}

function measure(bench: BenchCase, nodes: readonly Node[]): Record<string, unknown> {
  const state = stateOf(nodes, bench.job);
  const fleet = newFleet();
  const rates: number[] = [];
  for (let run = 0; run < runs; run++) {
    const random = seededRandom(run);
    const evaluation = mockEvalOf(bench.job);
    const start = process.threadCpuUsage();
    const outcome = processEvalSync(evaluation, {
      state,
      random,
      nowNs: () => systemClock.nowNs(),
      fleet,
      submit: (plan) => ({ result: acceptPlan(plan), state }),
    });
    const { user, system } = process.threadCpuUsage(start);
    const seconds = (user + system) / 1e6;
    let placed = 0;
    for (const allocs of outcome.plans[0]?.nodeAllocation.values() ?? []) placed += allocs.length;
    if (placed !== placements) throw new Error(`${bench.name}: placed ${placed} of ${placements}`);
    if (run >= warmUps) rates.push(placed / seconds);
  }
  rates.sort((a, b) => a - b);
  recordFigure({
    what: `Placements: ${bench.name}`,
    value: rates[rates.length >> 1] ?? 0,
    unit: '/s',
  });
  return {
    bench: `scheduler: ${bench.name}`,
    unit: 'placements/s',
    nodes: nodes.length,
    placements,
    median: Math.round(rates[rates.length >> 1] ?? 0),
    best: Math.round(rates.at(-1) ?? 0),
    worst: Math.round(rates[0] ?? 0),
  };
}

const nodes = fleetOfNodes();
for (const bench of cases()) console.log(JSON.stringify(measure(bench, nodes)));
