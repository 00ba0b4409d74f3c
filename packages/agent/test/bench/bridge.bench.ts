// SPDX-License-Identifier: MPL-2.0
// Measures the time from job submission to running task for a container in a group with its own network (`mode =
// "bridge"`, one published port). Runs alternate with `docker run` of the same image on Docker's own bridge. Needs
// dockerd, CNI plugins and root.

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { isInDockerBox } from '../integration/docker/docker-box.ts';

if (isInDockerBox(import.meta.filename)) {
  const { DockerDaemon } = await import('../integration/docker/docker-box.ts');
  const { DevAgent, percentile } = await import('./submit/dev-agent.ts');
  const rounds = 20;
  for (const path of ['/run/netns', '/var/lib/cni']) {
    mkdirSync(path, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', 'serai-bench', path]);
  }
  const daemon = await DockerDaemon.start();
  const agent = new DevAgent({
    config: { image: 'serai/test:1', command: 'sleep', args: ['300'] },
    networks: [{ Mode: 'bridge', DynamicPorts: [{ Label: 'http', To: 80 }] }],
    hcl: `plugin "docker" {\n  config {\n    endpoint = "${daemon.endpoint}"\n  }\n}\n`,
  });
  const run = (name: string): number => {
    const started = performance.now();
    const flags = ['run', '-d', '-p', '80', '--name', name, 'serai/test:1', 'sleep', '300'];
    execFileSync('docker', ['-H', daemon.endpoint, ...flags], { stdio: 'ignore' });
    return performance.now() - started;
  };
  try {
    await agent.ready();
    run('warm-up');
    await agent.submit('warm-up', 'docker');
    const times = { bare: [] as number[], ours: [] as number[] };
    for (let i = 0; i < rounds; i++) {
      times.bare.push(run(`bare-${i}`));
      times.ours.push(await agent.submit(`one-${i}`, 'docker'));
    }
    console.log(
      `docker run -d -p: p50 ${percentile(times.bare, 0.5)} ms; submit to running on the bridge: p50 ${percentile(times.ours, 0.5)} ms`,
    );
  } finally {
    await agent.stop();
    const all = `docker -H ${daemon.endpoint} rm -f $(docker -H ${daemon.endpoint} ps -aq)`;
    spawnSync('sh', ['-c', all], { stdio: 'ignore' });
    await daemon.stop();
  }
}
