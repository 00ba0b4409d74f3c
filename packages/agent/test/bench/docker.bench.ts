// SPDX-License-Identifier: MPL-2.0
// Measures the time from job submission over HTTP to running container, compared with `docker run` of the same image in
// the same run. Also measures a hundred containers at once, and their cost to the agent. Needs dockerd and root.

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { isInDockerBox } from '../integration/docker/docker-box.ts';

/** Number of concurrent `docker run` commands. */
const lanes = 10;

/** Returns the milliseconds until `count` containers are running. */
async function atOnceBy(endpoint: string, count: number): Promise<number> {
  const started = performance.now();
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < count) {
      const flags = [
        'run',
        '-d',
        '--network',
        'none',
        '--name',
        `many-${next++}`,
        'serai/test:1',
        'sleep',
        '300',
      ];
      const child = spawn('docker', ['-H', endpoint, ...flags], { stdio: 'ignore' });
      await once(child, 'exit');
    }
  };
  await Promise.all(Array.from({ length: lanes }, lane));
  return performance.now() - started;
}

if (isInDockerBox(import.meta.filename)) {
  const { DockerDaemon } = await import('../integration/docker/docker-box.ts');
  const { DevAgent, percentile } = await import('./submit/dev-agent.ts');
  const oneByOne = 20;
  const atOnce = 100;
  const config = { image: 'serai/test:1', command: 'sleep', args: ['300'], network_mode: 'none' };
  const daemon = await DockerDaemon.start();
  const plugin = `plugin "docker" {\n  config {\n    endpoint = "${daemon.endpoint}"\n  }\n}\n`;
  const agent = new DevAgent({ config, hcl: plugin });
  const run = (name: string): number => {
    const started = performance.now();
    const flags = ['run', '-d', '--network', 'none', '--name', name, config.image, 'sleep', '300'];
    execFileSync('docker', ['-H', daemon.endpoint, ...flags], { stdio: 'ignore' });
    return performance.now() - started;
  };
  try {
    await agent.ready();
    run('warm-up');
    await agent.submit('warm-up', 'docker');
    const bare: number[] = [];
    const ours: number[] = [];
    for (let i = 0; i < oneByOne; i++) {
      bare.push(run(`bare-${i}`));
      ours.push(await agent.submit(`one-${i}`, 'docker'));
    }
    console.log(
      `docker run -d: p50 ${percentile(bare, 0.5)} ms; submit to running: p50 ${percentile(ours, 0.5)} ms`,
    );
    const bareMs = await atOnceBy(daemon.endpoint, atOnce);
    console.log(`docker run -d of ${atOnce}, ${lanes} at a time: ${Math.round(bareMs)} ms`);
    const before = agent.memoryBytes();
    const allMs = await agent.submit('many', 'docker', atOnce);
    console.log(`${atOnce} containers at once, all running after ${Math.round(allMs)} ms`);
    const each = (agent.memoryBytes() - before) / atOnce / 1024 / 1024;
    console.log(`memory of the agent for each of them: ${each.toFixed(2)} MB`);
  } finally {
    await agent.stop();
    spawnSync('sh', ['-c', `docker -H ${daemon.endpoint} rm -f $(docker -H ${daemon.endpoint} ps -aq)`], {
      stdio: 'ignore',
    });
    await daemon.stop();
  }
}
