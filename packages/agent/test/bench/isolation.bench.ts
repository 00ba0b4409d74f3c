// SPDX-License-Identifier: MPL-2.0
// Measures the cost of an `exec` driver container: the time from job submission to running task, alternating with a
// bare `runc run` of the same configuration, and the memory of the helper processes that stay with the task. Needs
// root.

import { spawnSync } from 'node:child_process';
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { syscallPolicy } from '../../src/drivers/isolated/seccomp/call-policy.ts';
import { DevAgent, percentile } from './submit/dev-agent.ts';

const rounds = 40;
const warmUps = 5;
/** Number of concurrent submitters. An agent does not serve more registrations than this at once. */
const submitters = 30;
const atOnce = 100;

const bundle = mkdtempSync(join(tmpdir(), 'serai-bare-'));
const agent = new DevAgent();

/**
 * Creates a bundle for the bare runtime from the configuration that the agent wrote for a task, with the task itself as
 * the first process.
 */
function copyBundle(): void {
  const [path = ''] = globSync(`${agent.dataDir}/client/tasks/*/t/config.json`);
  const config = JSON.parse(readFileSync(path, 'utf8'));
  mkdirSync(join(bundle, 'root'));
  config.root.path = join(bundle, 'root');
  config.process.args = ['/bin/sleep', '300'];
  config.linux.cgroupsPath += '-bare';
  // Express the seccomp filter that the agent installs itself in the runtime's configuration format.
  const { allowed } = syscallPolicy(['net_bind_service']);
  const rest = ['clone', 'socket', 'personality'];
  config.linux.seccomp = {
    defaultAction: 'SCMP_ACT_ERRNO',
    architectures: ['SCMP_ARCH_X86_64', 'SCMP_ARCH_X86'],
    syscalls: [{ names: [...allowed, ...rest], action: 'SCMP_ACT_ALLOW' }],
  };
  writeFileSync(join(bundle, 'config.json'), JSON.stringify(config));
}

/** Returns the milliseconds until the runtime has started the container. */
function bare(): number {
  const runc = (...args: string[]): void => {
    const { status } = spawnSync('runc', ['--root', join(bundle, 'state'), ...args], { stdio: 'ignore' });
    if (status !== 0) throw new Error(`runc ${args[0]} failed`);
  };
  const started = performance.now();
  runc('run', '--detach', '--bundle', bundle, 'bare');
  const took = performance.now() - started;
  runc('delete', '--force', 'bare');
  return took;
}

/** Returns the resident memory of each container's supervisor and first process, in KiB. */
function besideTasks(): number[] {
  return globSync(`${agent.dataDir}/client/tasks/*/t/pid`).map((path) => {
    const record = readFileSync(path, 'utf8');
    const rss = (key: string): number => {
      const pid = new RegExp(`^${key}=(\\d+)$`, 'm').exec(record)?.[1];
      return Number(/^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
    };
    return rss('pid') + rss('supervisor');
  });
}

try {
  await agent.ready();
  const times = { raw: [] as number[], exec: [] as number[], bare: [] as number[] };
  for (let i = 0; i < warmUps; i++) await agent.submit(`warm-${i}`, 'exec');
  copyBundle();
  for (let i = 0; i < rounds; i++) {
    times.raw.push(await agent.submit(`raw-${i}`));
    times.exec.push(await agent.submit(`exec-${i}`, 'exec'));
    times.bare.push(bare());
  }
  console.log(
    `submit to running, p50 of ${rounds}: raw_exec ${percentile(times.raw, 0.5)} ms, exec ${percentile(times.exec, 0.5)} ms`,
  );
  console.log(`runc run of the same container, p50 of ${rounds}: ${percentile(times.bare, 0.5)} ms`);
  const started = performance.now();
  const waiting = Array.from({ length: atOnce }, (_, i) => `many-${i}`);
  const submitter = async (): Promise<void> => {
    for (let name = waiting.pop(); name; name = waiting.pop()) await agent.submit(name, 'exec');
  };
  await Promise.all(Array.from({ length: submitters }, submitter));
  console.log(
    `${atOnce} containers by ${submitters} callers, all running after ${Math.round(performance.now() - started)} ms`,
  );
  console.log(`memory beside a task of exec: ${percentile(besideTasks(), 0.5)} KiB`);
} finally {
  await agent.stop();
  rmSync(bundle, { recursive: true, force: true });
}
