// SPDX-License-Identifier: MPL-2.0
// `npm run bench -- report [name…]`: runs the benchmarks that docs/performance.md has tables for, and rewrites those
// tables and the one in the README.

import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Figure } from '../../packages/agent/test/bench/figures.ts';
import { runIsolated } from '../../packages/agent/test/bench/isolated.ts';
import { barChart } from './chart.ts';
import {
  type BenchmarkResult,
  benchmarksOfPage,
  fillBenchmarkTables,
  missesTarget,
  withSharedTables,
} from './tables.ts';

const pages = ['docs/performance.md', 'README.md'] as const;
/** Time limits in seconds, so that a benchmark that hangs doesn't stop the report. */
const maxSeconds: Readonly<Record<string, number>> = {
  rest: 900,
  peer: 900,
  c2m: 900,
  release: 900,
  'release-containerd': 1_800,
  'dispatch-queue': 5_400,
  'many-services': 2_400,
  backup: 1_800,
  projects: 600,
  'audit-search': 1_800,
  websockets: 600,
  'cluster-network': 600,
};
const defaultMaxSeconds = 180;
/** Benchmarks that boot machines of their own, which have no route out and can't be nested in `runIsolated`. */
const selfIsolated = [
  'rest',
  'c2m',
  'release',
  'release-containerd',
  'dispatch-queue',
  'many-services',
  'backup',
  'cluster-network',
];
/** A result counts as measured under load if other processes used more than this many cores on average. */
const maxForeignCores = 0.2;
/** Milliseconds per tick of the times in /proc/<pid>/stat. */
const tickMs = 10;
/** The parent process ID of kernel threads, whose work the benchmark causes. */
const kernelThreadParent = '2';

/** The programs that each benchmark needs. */
const programs: Readonly<Record<string, readonly string[]>> = {
  rest: ['etcd', 'dockerd', 'busybox', 'wg', 'curl'],
  c2m: ['etcd'],
  mesh: ['haproxy'],
  ingress: ['caddy', 'h2load'],
  dns: ['dnsmasq'],
  release: ['dockerd'],
  'release-containerd': ['docker-registry', 'busybox'],
  'many-services': ['dockerd', 'busybox'],
  'cluster-network': ['wg', 'iperf3'],
};

const isInstalled = (program: string): boolean =>
  spawnSync('sh', ['-c', 'PATH=$PATH:/usr/sbin command -v "$1"', 'sh', program]).status === 0;

/**
 * Returns the CPU time of all other processes and their exited children, in milliseconds. The machine's total can't be
 * used, because processes that exit with a benchmark's namespace are not charged to any parent.
 */
function foreignCpuMs(): number {
  let ticks = 0;
  for (const path of globSync('/proc/[0-9]*/stat')) {
    if (path === `/proc/${process.pid}/stat`) continue;
    try {
      const fields = readFileSync(path, 'latin1').split(') ').at(-1)?.split(' ') ?? [];
      if (fields[1] !== kernelThreadParent) for (const field of fields.slice(11, 15)) ticks += Number(field);
    } catch {
      // The process has exited.
    }
  }
  return ticks * tickMs;
}

const runDirectly: typeof runIsolated = (file, { timeoutSeconds, env }) =>
  spawnSync(process.execPath, [file], {
    stdio: 'inherit',
    env: { ...process.env, ...env },
    timeout: timeoutSeconds * 1_000,
    killSignal: 'SIGKILL',
  }).status === 0;

/** Returns undefined if the benchmark fails or reports nothing. */
function measure(name: string, timeoutSeconds: number): BenchmarkResult | undefined {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'serai-report-'));
  const file = join(directory.path, 'figures.jsonl');
  const startMs = performance.now();
  const foreignMs = foreignCpuMs();
  console.log(`\n## ${name}`);
  const run = selfIsolated.includes(name) ? runDirectly : runIsolated;
  const succeeded = run(`packages/agent/test/bench/${name}.bench.ts`, {
    timeoutSeconds,
    env: { SERAI_BENCH_FIGURES: file },
  });
  const elapsedMs = performance.now() - startMs;
  const foreignCores = (foreignCpuMs() - foreignMs) / elapsedMs;
  console.log(
    `${name} took ${Math.round(elapsedMs / 1_000)} s; other programs used ${foreignCores.toFixed(2)} cores`,
  );
  if (!succeeded || !existsSync(file)) return undefined;
  const lines = readFileSync(file, 'utf8').trim().split('\n');
  const figures: Figure[] = lines.map((line) => JSON.parse(line));
  // JSON turns NaN and Infinity into null.
  const numbers = figures.flatMap(({ value, peer = 0, peers = {} }) => [
    value,
    peer,
    ...Object.values(peers),
  ]);
  if (!numbers.every(Number.isFinite)) return undefined;
  return { figures, isUnderLoad: foreignCores > maxForeignCores };
}

/** Rewrites the charts of a benchmark, which a page includes as `img/bench-NAME[-TOPIC].svg`. */
function writeCharts(page: string, name: string, { figures }: BenchmarkResult): void {
  for (const [topic, ofTopic] of Map.groupBy(figures, (figure) => figure.topic)) {
    const path = `img/bench-${topic ? `${name}-${topic}` : name}.svg`;
    if (page.includes(`(${path})`)) writeFileSync(join('docs', path), barChart(ofTopic));
  }
}

function describeRun(): string {
  const commit = execFileSync('git', ['rev-parse', '--short', 'HEAD'], { encoding: 'utf8' }).trim();
  const machine = `${cpus().length} cores (${cpus()[0]?.model}), Node ${process.versions.node}`;
  return `${new Date().toISOString().slice(0, 10)}, commit ${commit}, ${machine}.`;
}

/**
 * Runs the named benchmarks of the performance page, or all of them, and rewrites their tables after each one. A
 * benchmark that fails keeps its old table. Returns what went wrong, one message per problem.
 */
export function writeBenchmarkReport(wanted: readonly string[]): string[] {
  const text = readFileSync(pages[0], 'utf8');
  const known = benchmarksOfPage(text);
  const names = wanted.length > 0 ? withSharedTables(text, wanted) : known;
  const missing = names.flatMap((name) => programs[name] ?? []).filter((program) => !isInstalled(program));
  const problems = [
    ...(known.length === 0 ? [`${pages[0]} has no <!-- bench: NAME --> blocks to fill`] : []),
    ...(process.getuid?.() === 0 ? [] : ['the report needs root']),
    ...names.filter((name) => !known.includes(name)).map((name) => `${pages[0]} has no table for ${name}`),
    ...missing.map((program) => `program not found: ${program}`),
  ];
  if (problems.length > 0) return problems;
  execFileSync(process.execPath, ['scripts/bundle.mjs'], { stdio: 'inherit' });
  const caption = describeRun();
  const results = new Map<string, BenchmarkResult>();
  for (const name of names) {
    const result = measure(name, maxSeconds[name] ?? defaultMaxSeconds);
    if (!result) continue;
    results.set(name, result);
    for (const figure of result.figures.filter(missesTarget))
      console.log(`missed target: ${JSON.stringify(figure)}`);
    writeCharts(text, name, result);
    for (const page of pages)
      writeFileSync(page, fillBenchmarkTables(readFileSync(page, 'utf8'), results, caption));
  }
  const failed = names.filter((name) => !results.has(name)).join(' ');
  if (failed === '') return [];
  return [
    `failed or out of time, so their tables are unchanged. To repeat them: npm run bench -- report ${failed}`,
  ];
}
