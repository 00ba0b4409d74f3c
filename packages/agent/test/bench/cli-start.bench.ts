// SPDX-License-Identifier: MPL-2.0
// Measures CLI startup time: `./serai version` and commands against a running agent, compared with an empty program.
// Reports the medians of 40 interleaved runs.

import { type SpawnSyncOptions, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Agent } from '#agent';
import { systemClock } from '#base';
import { testAgentOptions } from '../../src/testing/agent-options.ts';
import { recordFigure } from './figures.ts';

const root = fileURLToPath(new URL('../../../../', import.meta.url));
const runs = 40;

const directory = mkdtempSync(join(tmpdir(), 'serai-bench-'));
const agent = new Agent(testAgentOptions(directory), () => {});
await agent.start();
const port = agent.httpAddresses[0]?.port ?? 0;
const env = { ...process.env, NOMAD_ADDR: `http://127.0.0.1:${port}`, NODE_OPTIONS: '' };
// Extra CA bundles add 40 ms to every start of Node. The launcher unsets this variable, so the baseline must too.
delete (env as NodeJS.ProcessEnv)['NODE_EXTRA_CA_CERTS'];
const nothing = join(directory, 'nothing.cjs');
writeFileSync(nothing, '');
const oneRequest = join(directory, 'request.cjs');
writeFileSync(
  oneRequest,
  `require('node:http').get('${env.NOMAD_ADDR}/v1/jobs', (answer) => answer.pipe(process.stdout));`,
);

/**
 * Returns a process's run time in milliseconds. The agent runs in this process, so nothing may block the event loop.
 */
function time(command: string, args: readonly string[]): Promise<number> {
  const options: SpawnSyncOptions = { cwd: root, env, stdio: 'ignore' };
  const start = systemClock.monotonicMs();
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, options);
    child.once('error', reject);
    child.once('exit', (code) => {
      if (code === 0) resolve(systemClock.monotonicMs() - start);
      else reject(new Error(`${command} ${args.join(' ')} ended with ${code}`));
    });
  });
}

const programs = [
  { name: 'node, empty program', command: process.execPath, args: [nothing] },
  { name: 'serai version', command: './serai', args: ['version'] },
  { name: 'node, one HTTP request', command: process.execPath, args: [oneRequest] },
  { name: 'serai job status', command: './serai', args: ['job', 'status'] },
].map((program) => ({ ...program, times: [] as number[] }));

try {
  // The first run fills the compile cache.
  for (const { command, args } of programs) await time(command, args);
  for (let i = 0; i < runs; i++)
    for (const { command, args, times } of programs) times.push(await time(command, args));
  const show = (ms: number | undefined): string => (ms ?? 0).toFixed(1).padStart(6);
  for (const { name, times } of programs) {
    times.sort((a, b) => a - b);
    // peer.bench.ts reports the commands that reach an agent.
    if (name === 'serai version')
      recordFigure({ what: `\`${name}\``, value: times[runs / 2] ?? 0, unit: 'ms' });
    console.log(
      `${name.padEnd(22)} median ${show(times[runs / 2])} ms, fastest ${show(times[0])} ms, slowest ${show(times.at(-1))} ms`,
    );
  }
} finally {
  await agent.stop();
  rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
}
process.exit(0);
