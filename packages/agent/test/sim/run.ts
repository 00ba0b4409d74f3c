// SPDX-License-Identifier: MPL-2.0
// npm run sim -- --help: runs seeds one after another and prints the violations of a failing one. --smaller minimizes
// the failing run.

import { parseArgs } from 'node:util';
import { reduce } from '../e2e/machines/month/shorten.ts';
import {
  type FaultKind,
  faultKinds,
  optionsFor,
  projectOptionsFor,
  type SimOptions,
  type SimOverrides,
  type Workload,
  workloads,
} from './options.ts';
import { Counts } from './projects/counts.ts';
import { report } from './report.ts';
import { type SimResult, simulate } from './simulation.ts';

const { values } = parseArgs({
  options: {
    help: { type: 'boolean', default: false },
    seed: { type: 'string' },
    seeds: { type: 'string', default: '20' },
    from: { type: 'string', default: '1' },
    trace: { type: 'boolean', default: false },
    smaller: { type: 'boolean', default: false },
    projects: { type: 'boolean', default: false },
    steps: { type: 'string' },
    nodes: { type: 'string' },
    minutes: { type: 'string' },
    jobs: { type: 'string' },
    faults: { type: 'string' },
    workloads: { type: 'string' },
  },
});

if (values.help) {
  console.log(`npm run sim -- [options]     a whole cluster on virtual time, once for each seed

  --seed N          one seed; --trace prints what happens, --smaller leaves out what a failure does not need
  --seeds N         how many, 20 by default; --from N: the first one
  --nodes N, --jobs N, --minutes N     instead of what the seed says
  --faults a,b      of ${faultKinds.join(', ')}
  --workloads a,b   of ${workloads.join(', ')}
  --projects        Compose projects, volumes and backups instead of those jobs and faults
  --steps 1,2,5     the steps of such a run, 1 to 4 by default`);
  process.exit(0);
}

function chosen<T extends string>(text: string | undefined, known: readonly T[]): T[] | undefined {
  if (text === undefined) return undefined;
  const names = text.split(',').filter((name) => name !== '');
  const wrong = names.filter((name) => !(known as readonly string[]).includes(name));
  if (wrong.length > 0) throw new Error(`unknown: ${wrong.join(', ')}; known: ${known.join(', ')}`);
  return names as T[];
}

for (const name of ['seed', 'seeds', 'from'] as const) {
  const minimum = name === 'seeds' ? 1 : 0;
  const text = values[name];
  if (text === undefined || (/^\d+$/.test(text) && Number(text) >= minimum)) continue;
  console.error(`--${name} ${text}: expected an integer of at least ${minimum}`);
  process.exit(1);
}

const steps = values.steps?.split(',').filter(Boolean).map(Number);
if (steps && !(values.projects && steps.every(Number.isInteger))) {
  console.error(`--steps ${values.steps}: expected --projects, and integers separated by commas`);
  process.exit(1);
}

const faults = chosen<FaultKind>(values.faults, faultKinds);
const work = chosen<Workload>(values.workloads, workloads);
const overrides: SimOverrides = {
  ...(values.nodes === undefined ? {} : { nodes: Number(values.nodes) }),
  ...(values.minutes === undefined ? {} : { minutes: Number(values.minutes) }),
  ...(values.jobs === undefined ? {} : { jobs: Number(values.jobs) }),
  ...(faults ? { faults } : {}),
  ...(work ? { workloads: work } : {}),
};

const print = (line: string): void => console.log(line);

/** Minimizes a failing run by removing what is not needed to reproduce the failure. */
async function smaller(
  options: SimOptions,
  result: SimResult,
): Promise<{ options: SimOptions; result: SimResult }> {
  let best = { options, result };
  const rule = result.violations[0]?.rule;
  const failsWith = async (change: Partial<SimOptions>): Promise<boolean> => {
    const tried = { ...best.options, ...change };
    const outcome = await simulate(tried);
    const fails = outcome.violations[0]?.rule === rule;
    if (fails) best = { options: tried, result: outcome };
    return fails;
  };
  if (options.steps) {
    await reduce(options.steps, (kept) => failsWith({ steps: kept }));
    return best;
  }
  if (!(await failsWith({ faults: new Set() })))
    await reduce([...options.faults], (kept) => failsWith({ faults: new Set(kept) }));
  await reduce([...options.workloads], (kept) => failsWith({ workloads: new Set(kept) }));
  for (const size of ['nodes', 'nodes', 'jobs'] as const)
    await failsWith({ [size]: Math.ceil(best.options[size] / 2) });
  await failsWith({ busyMs: Math.ceil(options.busyMs / 120_000) * 60_000 });
  return best;
}

const first = Number(values.seed ?? values.from);
const count = values.seed === undefined ? Number(values.seeds) : 1;
const failed: number[] = [];
const counts = new Counts();
for (let seed = first; seed < first + count; seed++) {
  const options = values.projects ? projectOptionsFor(seed, steps) : optionsFor(seed, overrides);
  const startMs = performance.now();
  const result = await simulate(options, values.trace ? print : undefined);
  const { figures, hash } = result;
  counts.add(result.counts);
  const plan = options.steps
    ? `${options.steps.length} steps`
    : `faults ${[...options.faults].join(' ') || 'none'}`;
  const took = ((performance.now() - startMs) / 1000).toFixed(1);
  const verdict = result.violations.length === 0 ? 'ok' : 'FAILED';
  print(
    `seed ${seed} ${verdict} ${hash} ${took} s: ${figures.nodes} nodes, ${Math.round(figures.simulatedMs / 60_000)} min, ` +
      `${figures.calls} calls, ${figures.commits} commits, ${figures.restarts} restarts, ${plan}`,
  );
  if (result.violations.length === 0) continue;
  failed.push(seed);
  const shown = values.smaller ? await smaller(options, result) : { options, result };
  print(report(shown.options, shown.result));
}
for (const line of counts.lines) print(line);
for (const action of counts.ineffective) print(`FAILED: ${action} rarely had its intended outcome`);
if (count > 1)
  print(
    `${count - failed.length} of ${count} seeds hold${failed.length > 0 ? `; failed: ${failed.join(' ')}` : ''}`,
  );
process.exitCode = failed.length + counts.ineffective.length > 0 ? 1 : 0;
