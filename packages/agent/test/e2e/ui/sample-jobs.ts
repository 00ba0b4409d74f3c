// SPDX-License-Identifier: MPL-2.0
// Sample jobs for the web UI's tests and screenshots: a small company's cluster with a few failures.

import type { TestAgent } from '../stage/stage.ts';
import { put } from './access.ts';

const sleeper = (script = 'while true; do echo "GET / 200"; sleep 1; done'): string => `
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", ${JSON.stringify(script).replaceAll('${', '$${')}]
      }`;

interface Spec {
  readonly type?: string;
  readonly count?: number;
  readonly script?: string;
  /** MHz and MiB */
  readonly cpu?: number;
  readonly memory?: number;
  /** Additional HCL for the job and for its group. */
  readonly job?: string;
  readonly group?: string;
}

function hcl(id: string, spec: Spec): string {
  const { type = 'service', count = 1, script, cpu = 50, memory = 16, job = '', group = '' } = spec;
  const times = type === 'system' ? '' : `count = ${count}`;
  return `job "${id}" {
  type = "${type}"
  ${job}
  group "main" {
    ${times}
    ${group}
    task "server" {${sleeper(script)}
      resources {
        cpu    = ${cpu}
        memory = ${memory}
      }
    }
  }
}
`;
}

/** The sample job files by job ID: healthy, crashing, unplaceable, periodic and parameterized. */
export const jobs: Readonly<Record<string, string>> = {
  web: hcl('web', { count: 3 }),
  'shop/checkout': hcl('shop/checkout', {
    count: 2,
    group:
      'update {\n min_healthy_time = "1s"\n}\nnetwork {\n port "http" {}\n}\nservice {\n name = "shop"\n provider = "nomad"\n port = "http"\n}',
  }),
  // Crashes repeatedly, without failing its deployment.
  mailer: hcl('mailer', {
    script: 'echo "cannot reach smtp.internal:25"; exit 3',
    group:
      'update {\n health_check = "manual"\n}\nrestart {\n attempts = 1\n delay = "1s"\n interval = "1h"\n mode = "fail"\n}\nreschedule {\n attempts = 0\n unlimited = false\n}',
  }),
  // No node has this much memory.
  search: hcl('search', { count: 2, memory: 4_000_000 }),
  'nightly-backup': hcl('nightly-backup', {
    type: 'batch',
    script: 'echo done',
    // It must not launch by itself while the checks run.
    job: `periodic {\n crons = ["15 ${(new Date().getUTCHours() + 12) % 24} * * *"]\n prohibit_overlap = true\n time_zone = "UTC"\n}`,
  }),
  'resize-image': hcl('resize-image', {
    type: 'batch',
    script: 'echo $NOMAD_META_width',
    job: 'parameterized {\n payload = "optional"\n meta_required = ["width"]\n meta_optional = ["format"]\n}\nmeta {\n format = "webp"\n}',
  }),
  import: hcl('import', { type: 'batch', script: 'echo 1200 rows' }),
  metrics: hcl('metrics', { type: 'system' }),
};

/** Submits a job file without waiting for it to run. `token` is required if ACLs are enabled. */
export async function submit(agent: TestAgent, text: string, token = ''): Promise<void> {
  const api = `http://${agent.address}:4646/v1`;
  const Job = await put<object>(`${api}/jobs/parse`, { JobHCL: text }, token);
  await put(`${api}/jobs`, { Job, Submission: { Source: text, Format: 'hcl2' } }, token);
}

/** Submits all sample jobs. */
export async function submitSampleJobs(agent: TestAgent, token = ''): Promise<void> {
  await Promise.all(Object.values(jobs).map((text) => submit(agent, text, token)));
}
