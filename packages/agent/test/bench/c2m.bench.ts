// SPDX-License-Identifier: MPL-2.0
// Fills a cluster of simulated clients with jobs of 1,000 tasks, on Serai and on Nomad, one after the other. The servers
// are the real programs with their state on disk; the clients are a process of their own, each with its connection. Each
// run has its own namespaces, without a route to other hosts. Needs root, Linux and etcd.
//   npm run bench -- c2m      SERAI_BENCH_CASES=3x4000x20,3x200000 selects servers, allocations and their number per node,
//                             SERAI_BENCH_ONLY=serai leaves out Nomad, SERAI_BENCH_PROGRAM=path runs another build,
//                             SERAI_BENCH_SECONDS=120 shortens the time that a program has to fill the cluster,
//                             SERAI_BENCH_LEADER=pause@50000,kill@100000 takes the leader away at these numbers of running
//                             allocations, and fails unless the fill finishes; SERAI_BENCH_LOG=info shows the servers' logs
// The million-container challenge is SERAI_BENCH_CASES=1x1000000 SERAI_BENCH_ONLY=serai.

import assert from 'node:assert/strict';
import { appendFileSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { installPaths } from '#base';
import { nomadProgram } from '../conformance/nomad/nomad-program.ts';
import { parseLeaderFaults } from './c2m/leader-fault.ts';
import { type Measurements, measure, type Run } from './c2m/measure.ts';
import { type Figure, programVersion, recordFigure } from './figures.ts';
import { runIsolated } from './isolated.ts';

/** Seconds that a program has to fill the cluster. */
const fillSeconds = Number(process.env['SERAI_BENCH_SECONDS'] ?? 2_400);
/** Seconds that a run has for everything else, including the restart. */
const otherSeconds = 360;

const rows: Readonly<Record<keyof Measurements, Omit<Figure, 'value'>>> = {
  running: { what: `Allocations running at the time limit of ${fillSeconds} s`, unit: '' },
  allocationsPerSecond: { what: 'Allocations placed and running', unit: '/s', ratioAtLeast: 2 },
  peakMb: { what: 'Peak memory of all server processes', unit: 'MB', ratioAtMost: 0.5 },
  probeP99Ms: {
    what: 'Meanwhile, a one-task job from submission to running, p99',
    unit: 'ms',
    ratioAtMost: 1,
  },
  restartSeconds: { what: 'Ready again after `kill -9` of all servers', unit: 's', ratioAtMost: 1 },
};

/** Runs this file again for one program. A run that fails or runs out of time returns what it has measured until then. */
function measureIsolated(run: Run): Measurements {
  console.log(`\n${run.program}: ${run.servers} servers, ${run.allocations} allocations`);
  using directory = mkdtempDisposableSync('/tmp/serai-c2m-');
  const file = join(directory.path, 'measurements.jsonl');
  writeFileSync(file, '{}');
  const timeoutSeconds = fillSeconds + otherSeconds;
  const env = { SERAI_BENCH_RUN: JSON.stringify(run), SERAI_BENCH_RESULT: file };
  if (!runIsolated(import.meta.filename, { timeoutSeconds, env })) {
    console.error('this run is incomplete');
    if (run.leaderFaults.length > 0) process.exitCode = 1;
  }
  const lines = readFileSync(file, 'utf8').split('\n');
  return Object.assign({}, ...lines.map((line) => JSON.parse(line)));
}

/** Measures one case, such as `3x20000`, which is also the topic of its table. */
function compare(topic: string, nomad: string | undefined): void {
  assert.match(
    topic,
    /^\d+x\d+000(x\d+)?$/,
    'a case is SERVERSxALLOCATIONS[xPER_NODE], in whole thousands of allocations',
  );
  const [servers = 0, allocations = 0, perNode] = topic.split('x').map(Number);
  const program = process.env['SERAI_BENCH_PROGRAM'] ?? installPaths.launcher;
  const leaderFaults = parseLeaderFaults(process.env['SERAI_BENCH_LEADER']);
  const settings = { servers, allocations, perNode, fillSeconds, leaderFaults };
  const ours = measureIsolated({ ...settings, program });
  const theirs = nomad ? measureIsolated({ ...settings, program: nomad }) : {};
  const peerName = nomad && `Nomad ${programVersion(nomad, 'version')}`;
  const isFull = [ours, theirs].every(({ running = allocations }) => running >= allocations);
  const figures = (Object.keys(rows) as (keyof Measurements)[]).flatMap((key) => {
    const value = ours[key];
    if (value === undefined || (key === 'running' && isFull)) return [];
    // Memory, waiting and restart time depend on the size, so they get no verdict if the sizes differ.
    return [
      { ...rows[key], ...(!isFull && { ratioAtMost: undefined }), topic, value, peer: theirs[key], peerName },
    ];
  });
  console.table(figures, ['topic', 'what', 'value', 'peer', 'unit']);
  figures.forEach(recordFigure);
}

const { SERAI_BENCH_RUN: run, SERAI_BENCH_RESULT: result } = process.env;
if (run && result)
  await measure(JSON.parse(run), (measured) => appendFileSync(result, `\n${JSON.stringify(measured)}`));
else {
  const nomad = process.env['SERAI_BENCH_ONLY'] === 'serai' ? undefined : nomadProgram();
  const cases = process.env['SERAI_BENCH_CASES'] ?? '3x4000x20';
  for (const topic of cases.split(',')) compare(topic, nomad);
}
