// SPDX-License-Identifier: MPL-2.0
// Runs inside the throw-away machine: one agent, Serai or Nomad, with the same configuration, driven through the HTTP API.

import { spawn } from 'node:child_process';
import { mkdirSync, openSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

/** The machine's directory for all files of a run. Its path is the same in every run. */
export const root = '/var/lib/peer';
/** The directory of the agent's allocations. */
export const allocRoot = `${root}/data/alloc`;

const deadlineMs = 240_000;

/** Which product runs the jobs. */
export type Product = 'serai' | 'nomad';

/** The parts of an allocation that the comparison reads. */
export interface Alloc {
  readonly ID: string;
  readonly NodeID: string;
  readonly ClientStatus: string;
  readonly TaskStates: Readonly<Record<string, TaskState>> | null;
}

/** The parts of a task's state that the comparison reads. */
export interface TaskState {
  readonly State: string;
  readonly Failed: boolean;
  readonly Restarts: number;
  readonly Events: readonly {
    readonly Type: string;
    readonly DisplayMessage: string;
    readonly Details: Readonly<Record<string, string>> | null;
    readonly FailsTask: boolean;
  }[];
}

/** Serai denies these unless the node allows them (docs/compatibility.md); Nomad has no such keys. */
const seraiOnly = {
  docker: `allow_host_network = true
    allow_networks = ["*"]
    allow_log_drivers = ["local", "json-file"]
    allow_memory_hard_limit = true`,
  exec: 'allow_host_namespaces = true',
  client: '"user.allowlist" = "nobody,daemon"',
};

/** The default capabilities of both products, and one for `cap_add`. */
const allowedCapabilities =
  'audit_write chown dac_override fowner fsetid kill mknod net_bind_service setfcap setgid setpcap setuid sys_chroot sys_nice'.split(
    ' ',
  );

function configuration(product: Product): string {
  const own = (key: keyof typeof seraiOnly): string => (product === 'serai' ? seraiOnly[key] : '');
  return `name = "machine"
data_dir = "${root}/data"
bind_addr = "127.0.0.1"
disable_update_check = true
advertise {
  http = "127.0.0.1"
  rpc = "127.0.0.1"
  serf = "127.0.0.1"
}
telemetry {
  prometheus_metrics = true
  disable_hostname = true
  publish_allocation_metrics = true
  publish_node_metrics = true
}
server {
  enabled = true
  bootstrap_expect = 1
  default_scheduler_config {
    memory_oversubscription_enabled = true
  }
}
client {
  enabled = true
  network_interface = "eth0"
  cni_path = "/usr/lib/cni"
  node_class = "small"
  cpu_total_compute = 64000
  memory_total_mb = 64000
  gc_max_allocs = 5000
  gc_disk_usage_threshold = 100
  gc_inode_usage_threshold = 100
  meta {
    rack = "r1"
  }
  options = {
    "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean"
    "driver.allowlist" = "docker,exec,raw_exec"
    "user.denylist" = "bin"
    ${own('client')}
  }
  chroot_env {
    "${root}/image/bin" = "/bin"
    "${root}/image/etc" = "/etc"
  }
  host_volume "shared" {
    path = "${root}/volume"
  }
}
plugin "raw_exec" {
  config {
    enabled = true
  }
}
plugin "exec" {
  config {
    ${own('exec')}
  }
}
plugin "docker" {
  config {
    allow_privileged = true
    allow_caps = ${JSON.stringify(allowedCapabilities)}
    ${product === 'nomad' ? 'infra_image = "pause:1"' : ''}
    volumes {
      enabled = true
    }
    gc {
      image = false
    }
    ${own('docker')}
  }
}
`;
}

/** Polls until `look` returns a value. An error counts as "not yet". */
export async function until<T>(what: string, look: () => Promise<T | undefined> | T | undefined): Promise<T> {
  const endMs = Date.now() + deadlineMs;
  for (let last: unknown; ; await sleep(300)) {
    try {
      const found = await look();
      if (found !== undefined) return found;
    } catch (error) {
      last = error;
    }
    if (Date.now() > endMs) throw new Error(`timed out waiting for ${what}`, { cause: last });
  }
}

/** Starts a server that runs until the machine shuts down. Its output goes to `<name>.log`. */
export function daemon(name: string, command: string, args: readonly string[]): void {
  const log = openSync(`${root}/${name}.log`, 'w');
  const env = {
    PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
    SERAI_TEST_NO_DISK_ALERTS: '1',
    HOME: root,
    AGENT_ONLY: 'of the agent',
  };
  spawn(command, args, { stdio: ['ignore', log, log], env, cwd: root }).unref();
}

/** Calls the agent's HTTP API. @throws Error with the response's text unless the status is 200 */
export async function api<T>(path: string, body?: unknown, method = body ? 'PUT' : 'GET'): Promise<T> {
  const response = await fetch(`http://127.0.0.1:4646/v1/${path}`, { method, body: JSON.stringify(body) });
  const text = await response.text();
  if (!response.ok) throw new Error(text);
  return JSON.parse(text || 'null') as T;
}

/** Starts the agent, and waits until its node is ready. */
export async function startAgent(product: Product, program: string): Promise<void> {
  mkdirSync(`${root}/volume`, { recursive: true });
  writeFileSync(`${root}/volume/file`, 'in the volume');
  writeFileSync(`${root}/agent.hcl`, configuration(product));
  daemon('agent', program, ['agent', '-config', `${root}/agent.hcl`]);
  await until('the node', async () =>
    (await api<{ Status: string }[]>('nodes')).find(({ Status }) => Status === 'ready'),
  );
}

/** Converts a job file to JSON with the agent's own parser. */
export const parseJob = (JobHCL: string): Promise<Record<string, unknown>> =>
  api('jobs/parse', { JobHCL, Canonicalize: true });

/** Returns the job's allocation once `isReady` holds for it, or once it has ended. */
export function allocOf(job: string, isReady: (alloc: Alloc) => boolean = () => false): Promise<Alloc> {
  return until(`the allocation of ${job}`, async () => {
    const [alloc] = await api<Alloc[]>(`job/${encodeURIComponent(job)}/allocations`);
    if (!alloc) return undefined;
    const isDead = Object.values(alloc.TaskStates ?? {}).every(({ State }) => State === 'dead');
    return (isDead && ['complete', 'failed'].includes(alloc.ClientStatus)) || isReady(alloc)
      ? alloc
      : undefined;
  });
}

/** Returns a batch job with one group "g" that is not rescheduled. */
export const batchJob = (id: string, group: string, job = ''): string => `job "${id}" {
  type = "batch"
  ${job}
  group "g" {
    reschedule {
      attempts = 0
    }
    ${group.includes('restart {') ? '' : 'restart {\nattempts = 0\nmode = "fail"\n}'}
    ephemeral_disk {
      size = 110
    }
    ${group}
  }
}`;

/** Runs `work` for all items, a few at a time. */
export async function eachLimited<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  const queue = items.values();
  const worker = async (): Promise<void> => {
    for (const item of queue) await work(item);
  };
  await Promise.all(Array.from({ length: 10 }, worker));
}
