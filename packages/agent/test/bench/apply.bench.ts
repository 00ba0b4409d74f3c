// SPDX-License-Identifier: MPL-2.0
// Measures the total run time of `serai apply -check` on a directory of unchanged jobs. The jobs have a count of 0, so
// that no tasks compete for the CPU.

import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { recordFigure } from './figures.ts';
import { DevAgent } from './submit/dev-agent.ts';

const serai = join(import.meta.dirname, '../../../../serai');
const jobs = 500;
const runs = 3;

const jobFile = (id: string): string => `job "${id}" {
  group "web" {
    count = 0
    network {
      port "http" {}
    }
    task "server" {
      driver = "raw_exec"
      config {
        command = "/bin/sleep"
        args    = ["3600"]
      }
      env {
        PORT = "\${NOMAD_PORT_http}"
      }
    }
  }
}
`;

using directory = mkdtempDisposableSync(join(tmpdir(), 'serai-apply-'));
for (let i = 0; i < jobs; i++) writeFileSync(join(directory.path, `job-${i}.nomad.hcl`), jobFile(`job-${i}`));

const agent = new DevAgent();
/** Returns the command's duration in seconds. `-check` exits with an error if a job differs. */
function apply(...flags: readonly string[]): number {
  const startMs = performance.now();
  execFileSync(serai, ['apply', `-address=${agent.address}`, ...flags, directory.path]);
  return (performance.now() - startMs) / 1_000;
}

try {
  await agent.ready();
  console.log(`first apply of ${jobs} jobs: ${apply('-yes', '-detach').toFixed(1)} s`);
  const seconds = Array.from({ length: runs }, () => apply('-check')).sort((a, b) => a - b)[runs >> 1] ?? 0;
  console.log(`apply -check: ${seconds.toFixed(1)} s (median)`);
  recordFigure({
    what: `\`serai apply -check\` over ${jobs} unchanged jobs`,
    value: seconds,
    unit: 's',
  });
} finally {
  await agent.stop();
}
