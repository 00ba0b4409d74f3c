// SPDX-License-Identifier: MPL-2.0
// Compares everyday commands and small HTTP requests with those of the last release. Each version has its own agent, and they take
// turns, so that whatever else the machine does weighs on both. Reports medians, in the topics `commands` and `requests`
// and, by CPU time, in `commands-cpu` and `requests-cpu`. Needs root and Linux, and npm's registry for its first run.
//   npm run bench -- cli-start

import assert from 'node:assert/strict';
import { installPaths } from '#base';
import { lastRelease, oldProgram } from '../released/old-program.ts';
import { type Cost, Installation } from './cli-start/installation.ts';
import { type Figure, recordFigure } from './figures.ts';
import { runIsolated } from './isolated.ts';

const baseline = lastRelease;
const peerName = `Serai ${baseline}`;
/** With `-help`, a command loads its code but needs no project. */
const commands = ['version', 'node status', 'job status', 'compose ps -help'];
const commandTurns = 31;
const paths = ['/v1/status/leader', '/v1/job/web', '/v1/nodes'];
const requestTurns = 21;
const turnSeconds = 0.5;
/** Turns that don't count, because they fill the compile cache and warm up the JIT compiler. */
const warmUpTurns = 4;

type Pair<T> = Readonly<Record<'ours' | 'theirs', T>>;

function medianOf(costs: readonly Cost[]): Cost {
  const median = (key: keyof Cost): number =>
    costs.map((cost) => cost[key]).sort((a, b) => a - b)[costs.length >> 1] ?? NaN;
  return { wallMs: median('wallMs'), cpuMs: median('cpuMs') };
}

async function inTurns(
  versions: Pair<Installation>,
  turns: number,
  time: (version: Installation) => Cost | Promise<Cost>,
): Promise<Pair<Cost>> {
  const ours: Cost[] = [];
  const theirs: Cost[] = [];
  for (let turn = 0; turn < warmUpTurns + turns; turn++) {
    ours.push(await time(versions.ours));
    theirs.push(await time(versions.theirs));
  }
  return { ours: medianOf(ours.slice(warmUpTurns)), theirs: medianOf(theirs.slice(warmUpTurns)) };
}

async function compare(versions: Pair<Installation>): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const command of commands) {
    const { ours, theirs } = await inTurns(versions, commandTurns, (each) => each.timeCommand(command));
    const row = { what: `\`serai ${command}\``, unit: 'ms', peerName };
    figures.push(
      { ...row, topic: 'commands', value: ours.wallMs, peer: theirs.wallMs },
      { ...row, topic: 'commands-cpu', value: ours.cpuMs, peer: theirs.cpuMs },
    );
  }
  for (const path of paths) {
    const { ours, theirs } = await inTurns(versions, requestTurns, (each) =>
      each.timeRequests(path, turnSeconds),
    );
    const row = { what: `\`${path}\``, unit: '/s', peerName };
    figures.push(
      { ...row, topic: 'requests', value: 1_000 / ours.wallMs, peer: 1_000 / theirs.wallMs },
      { ...row, topic: 'requests-cpu', value: 1_000 / ours.cpuMs, peer: 1_000 / theirs.cpuMs },
    );
  }
  return figures;
}

const baselineProgram = process.env['SERAI_BENCH_ISOLATED_BASELINE'];
if (baselineProgram) {
  const versions = {
    ours: new Installation(installPaths.launcher, 4746),
    theirs: new Installation(baselineProgram, 4846),
  };
  versions.ours.start();
  versions.theirs.start();
  const figures = await compare(versions);
  console.table(
    figures.map(({ topic, what, value, peer = NaN, unit }) => ({
      topic,
      what,
      value: Math.round(value),
      [peerName]: Math.round(peer),
      unit,
      ratio: (value / peer).toFixed(2),
    })),
  );
  figures.forEach(recordFigure);
} else {
  const env = { SERAI_BENCH_ISOLATED_BASELINE: oldProgram(baseline) };
  assert.ok(runIsolated(import.meta.filename, { timeoutSeconds: 600, env }), 'the comparison failed');
}
