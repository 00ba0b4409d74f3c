// SPDX-License-Identifier: MPL-2.0
// How long people wait for the web UI of a large region: 10,000 jobs, then 5,000 simulated nodes with 20,000 allocations. The first
// page without and with a filled browser cache; lists, another order, a filter; a log of 100 MB; frames per second of the nodes'
// picture while nodes change, and how what the page holds grows meanwhile. Needs Chromium and `node scripts/bundle.mjs`. Wanted: first
// page below 1 s cold and 0.3 s warm, order and filter below 0.3 s, 50 frames a second.
//   SERAI_BENCH_JOBS, SERAI_BENCH_NODES: other sizes, where 0 skips that part; SERAI_BENCH_OPEN: seconds that the page stands open

import { setTimeout as sleep } from 'node:timers/promises';
import type { BrowserContext, Page } from 'playwright-core';
import { Stage, type TestAgent } from '../e2e/stage/stage.ts';
import { TestBrowser } from '../e2e/ui/browser.ts';
import { type Clients, clientsApart } from './c2m/clients.ts';
import { challengeJob } from './c2m/world.ts';
import { recordFigure } from './figures.ts';

const jobCount = Number(process.env['SERAI_BENCH_JOBS'] ?? 10_000);
const nodeCount = Number(process.env['SERAI_BENCH_NODES'] ?? 5_000);
const openSeconds = Number(process.env['SERAI_BENCH_OPEN'] ?? 60);
/** Number of allocations on each node. */
const allocationsPerNode = 4;
/** Number of nodes that change each second. */
const changesPerSecond = 100;
const frameSeconds = 5;
const atOnce = 32;
const rounds = 5;
/** Ensures at least ten jobs, because the benchmark filters the list by half of them. */
const allocationsPerJob = Math.min(1_000, Math.ceil((nodeCount * allocationsPerNode) / (2 * rounds)));
/** Number of memory samples taken of an open page. */
const samples = 6;
/** Number of lines in a 100 MB log. A page keeps a million lines. */
const logLines = 1_000_000;

const nameOf = (i: number): string => `job-${String(i).padStart(5, '0')}`;

async function put<T>(origin: string, path: string, body: object): Promise<T> {
  const answer = await fetch(origin + path, { method: 'PUT', body: JSON.stringify(body) });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${path}: ${text}`);
  return JSON.parse(text) as T;
}

async function fill(origin: string): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    for (let i = next++; i < jobCount; i = next++) {
      const task = { Name: 't', Driver: 'raw_exec', Config: { command: '/bin/true' } };
      const Job = {
        ID: nameOf(i),
        Type: i % 3 === 0 ? 'batch' : 'service',
        Priority: 1 + (i % 99),
        TaskGroups: [{ Name: 'a', Count: 0, Tasks: [task] }],
      };
      await put(origin, '/v1/jobs', { Job });
    }
  };
  await Promise.all(Array.from({ length: atOnce }, work));
}

interface ListedNode {
  readonly ID: string;
  readonly Name: string;
}

const nodesOf = async (origin: string): Promise<readonly ListedNode[]> =>
  (await (await fetch(`${origin}/v1/nodes`)).json()) as readonly ListedNode[];

/**
 * Starts simulated nodes in a separate process and places allocations on each. Resolves when all allocations are
 * running.
 */
async function populate(agent: TestAgent, origin: string): Promise<Clients> {
  const wanted = nodeCount * allocationsPerNode;
  const all = Promise.withResolvers<void>();
  let running = 0;
  const clients = await clientsApart(nodeCount, { addresses: [`${agent.address}:4647`] }, (jobs) => {
    running += jobs.length;
    if (running >= wanted) all.resolve();
  });
  await put(origin, '/v1/operator/scheduler/configuration', { SchedulerAlgorithm: 'spread' });
  // Exclude the agent's own node, which would otherwise run its share of the allocations as real tasks.
  const own = (await nodesOf(origin)).filter(({ Name }) => Name === 'agent');
  for (const { ID } of own) await put(origin, `/v1/node/${ID}/eligibility`, { Eligibility: 'ineligible' });
  for (let left = wanted, i = 0; left > 0; left -= allocationsPerJob, i++) {
    const perJob = Math.min(left, allocationsPerJob);
    await put(origin, '/v1/jobs', { Job: challengeJob(i, { nodes: nodeCount, jobs: 0, perJob }) });
  }
  await all.promise;
  return clients;
}

/**
 * Returns the median time until the text appears, in milliseconds. Each round is timed from its first step, unless
 * `run` returns its own measurement.
 */
async function waited(run: (round: number) => Promise<unknown>): Promise<string> {
  const times: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const start = performance.now();
    const own = await run(round);
    times.push(typeof own === 'number' ? own : performance.now() - start);
  }
  return `${Math.round(times.toSorted((a, b) => a - b)[Math.floor(rounds / 2)] ?? 0)} ms`;
}

/**
 * Resolves `window.shown` to the milliseconds from the page request until the frame with the job count has been drawn.
 * The page measures this itself, because an outside observer polls only every 100 ms.
 */
const noteShown = `window.shown = new Promise((resolve) => {
  const look = () => {
    const isThere = [...document.querySelectorAll('a')].some((link) => /\\d jobs?$/.test(link.textContent));
    if (isThere) setTimeout(() => resolve(performance.now()));
    else requestAnimationFrame(look);
  };
  look();
})`;

/** Milliseconds that Chromium spends on a new window's own UI, each part of which it loads like a page. */
const windowMs = 1_500;

async function first(context: BrowserContext): Promise<Page> {
  const page = await context.newPage();
  await page.addInitScript(noteShown);
  await sleep(windowMs);
  await page.goto('/ui/', { waitUntil: 'commit' });
  await page.evaluate('window.shown');
  return page;
}

async function firstMs(context: BrowserContext): Promise<number> {
  const page = await first(context);
  const ms = await page.evaluate<number>('window.shown');
  await page.close();
  return ms;
}

async function measurePages(browser: TestBrowser): Promise<void> {
  console.log(`${jobCount} jobs, median of ${rounds}`);
  const cold = await waited(async () => {
    const context = await browser.context();
    const ms = await firstMs(context);
    await context.close();
    return ms;
  });
  console.log(`first page, empty cache: ${cold}`);
  recordFigure({
    what: `First page with ${jobCount.toLocaleString('en-US')} jobs, empty cache`,
    value: Number.parseFloat(cold),
    unit: 'ms',
  });
  const context = await browser.context();
  const scriptBytes = await (await first(context)).evaluate<number>(
    `performance.getEntriesByType('resource').filter(({ name }) => name.endsWith('.js')).reduce((sum, { encodedBodySize }) => sum + encodedBodySize, 0)`,
  );
  await context.pages()[0]?.close();
  console.log(`its scripts, compressed: ${scriptBytes} bytes`);
  recordFigure({ what: 'Its scripts, compressed', value: scriptBytes / 1_000, unit: 'KB', atMost: 150 });
  console.log(`first page, filled cache: ${await waited(() => firstMs(context))}`);
  const page = await first(context);
  const list = async (): Promise<void> => {
    await page.getByRole('link', { name: 'Jobs', exact: true }).click();
    await page.locator('.row-link').first().waitFor();
    await page.getByRole('link', { name: 'Overview' }).click();
  };
  console.log(`list of jobs: ${await waited(list)}`);
  await page.goto('/ui/jobs?sort=name');
  const row = (name: string): Promise<void> => page.locator('.row-link', { hasText: name }).waitFor();
  await row(nameOf(0));
  const names = [nameOf(jobCount - 1), nameOf(0)];
  const sorted = await waited(async (round) => {
    await page.getByRole('button', { name: 'Name', exact: true }).click();
    await row(names[round % 2] ?? '');
  });
  console.log(`another order: ${sorted}`);
  const filtered = await waited(async (round) => {
    const name = nameOf((round * 97 + 77) % jobCount);
    await page.getByLabel('Filter by name').fill(name.slice(1));
    await row(name);
  });
  console.log(`filter by name: ${filtered}`);
  recordFigure({
    what: 'Filtering those jobs by name',
    value: Number.parseFloat(filtered),
    unit: 'ms',
  });
  await context.close();
}

/** Toggles the scheduling eligibility of some nodes every second. Returns a function that stops the changes. */
async function changing(origin: string): Promise<() => Promise<void>> {
  const nodes = (await nodesOf(origin)).filter(({ Name }) => Name !== 'agent');
  let round = 0;
  let busy = Promise.resolve();
  const change = async (): Promise<void> => {
    const from = (round * changesPerSecond) % nodes.length;
    const Eligibility =
      Math.floor((round * changesPerSecond) / nodes.length) % 2 === 0 ? 'ineligible' : 'eligible';
    round += 1;
    const some = nodes.slice(from, from + changesPerSecond);
    // An agent accepts at most a hundred connections from one address.
    for (let at = 0; at < some.length; at += atOnce)
      await Promise.all(
        some
          .slice(at, at + atOnce)
          .map(({ ID }) => put(origin, `/v1/node/${ID}/eligibility`, { Eligibility })),
      );
  };
  const timer = setInterval(() => {
    busy = busy.then(change);
  }, 1_000);
  return async () => {
    clearInterval(timer);
    await busy;
  };
}

interface Frames {
  readonly perSecond: number;
  /** milliseconds */
  readonly longest: number;
}

const framesOf = (page: Page): Promise<Frames> =>
  page.evaluate<Frames>(`new Promise((done) => {
    let [start, last, count, longest] = [0, 0, 0, 0];
    const step = (now) => {
      start ||= now;
      if (last > 0) [count, longest] = [count + 1, Math.max(longest, now - last)];
      last = now;
      if (now - start < ${frameSeconds * 1000}) requestAnimationFrame(step);
      else done({ perSecond: (count * 1000) / (now - start), longest });
    };
    requestAnimationFrame(step);
  })`);

/** Returns the page's JavaScript heap size after garbage collection, in megabytes. */
async function heapOf(page: Page): Promise<number> {
  const session = await page.context().newCDPSession(page);
  await session.send('HeapProfiler.collectGarbage');
  const { usedSize } = await session.send('Runtime.getHeapUsage');
  await session.detach();
  return usedSize / 1e6;
}

async function measureAllocations(browser: TestBrowser): Promise<void> {
  const context = await browser.context();
  const page = await context.newPage();
  const opened = await waited(async () => {
    await page.goto('/ui/allocations');
    await page.locator('.row-link').first().waitFor();
  });
  const filtered = await waited(async (round) => {
    // Skip the low numbers, because a filter for 1 would also match 10.
    const name = `challenge-${rounds + round}`;
    await page.getByLabel('Name of a job').fill(name);
    await page
      .getByText(new RegExp(`^${name}\\.`))
      .first()
      .waitFor();
  });
  console.log(`list of allocations: ${opened}, filter by job: ${filtered}`);
  await context.close();
}

/** Resolves `window.shown` to the milliseconds from the start of navigation until a log line has been drawn. */
const noteLogShown = `window.shown = new Promise((resolve) => {
  const look = () => {
    if (document.querySelector('.log-line')) setTimeout(() => resolve(performance.now()));
    else requestAnimationFrame(look);
  };
  look();
})`;

/** Measures loading an entire log into the page, and whether the page stays responsive meanwhile. */
async function measureLog(browser: TestBrowser, origin: string): Promise<void> {
  const script = `yes "$(printf '%099d' 0)" | head -n ${logLines}; sleep 600`;
  const Tasks = [{ Name: 't', Driver: 'raw_exec', Config: { command: '/bin/sh', args: ['-c', script] } }];
  await put(origin, '/v1/jobs', { Job: { ID: 'writer', TaskGroups: [{ Name: 'a', Count: 1, Tasks }] } });
  await sleep(10_000);
  const context = await browser.context();
  const openLog = async (): Promise<Page> => {
    const tab = await context.newPage();
    await tab.addInitScript(noteLogShown);
    await sleep(windowMs);
    await tab.goto('/ui/logs?job=writer&back=all', { waitUntil: 'commit' });
    return tab;
  };
  const median = await waited(async () => {
    const tab = await openLog();
    const ms = await tab.evaluate<number>('window.shown');
    await tab.close();
    return ms;
  });
  const seen = Number.parseFloat(median);
  const page = await openLog();
  const frames = framesOf(page);
  recordFigure({ what: 'First lines of a 100 MB log', value: seen, unit: 'ms' });
  const { perSecond, longest } = await frames;
  await page.getByText(/^1,000,000 lines/).waitFor({ timeout: 60_000 });
  console.log(
    `log of 100 MB: first lines after ${seen.toFixed(0)} ms, ${perSecond.toFixed(0)} frames a second while it comes, the longest ${longest.toFixed(0)} ms; memory ${(await heapOf(page)).toFixed(0)} MB`,
  );
  await context.close();
}

async function measurePicture(browser: TestBrowser, origin: string): Promise<void> {
  console.log(`${nodeCount} nodes with ${nodeCount * allocationsPerNode} allocations`);
  const context = await browser.context();
  const page = await context.newPage();
  const opened = await waited(async () => {
    await page.goto('/ui/clients');
    await page.getByText(/Memory promised/).waitFor();
  });
  console.log(`picture of the nodes: ${opened}`);
  const stop = await changing(origin);
  try {
    const { perSecond, longest } = await framesOf(page);
    console.log(
      `with ${changesPerSecond} changes a second: ${perSecond.toFixed(0)} frames a second, the longest ${longest.toFixed(0)} ms`,
    );
    const sizes: string[] = [];
    for (let i = 0; i <= samples; i++) {
      if (i > 0) await sleep((openSeconds * 1_000) / samples);
      sizes.push((await heapOf(page)).toFixed(1));
    }
    console.log(`memory of the page over ${openSeconds} s of changes: ${sizes.join(', ')} MB`);
  } finally {
    await stop();
    await context.close();
  }
}

const closers: (() => unknown)[] = [];
const stage = new Stage({ after: (close) => void closers.push(close as () => unknown) });
try {
  const agent = await stage.agent({ hcl: 'limits {\n  rpc_max_conns_per_client = 0\n}' });
  await agent.ready();
  const origin = `http://${agent.address}:4646`;
  await using browser = await TestBrowser.start(origin);
  if (jobCount > 0) {
    await fill(origin);
    await measurePages(browser);
    await measureLog(browser, origin);
  }
  if (nodeCount > 0) {
    const clients = await populate(agent, origin);
    try {
      await measureAllocations(browser);
      await measurePicture(browser, origin);
    } finally {
      await clients.stop();
    }
  }
} finally {
  for (const close of closers) await close();
}
