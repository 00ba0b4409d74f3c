// SPDX-License-Identifier: MPL-2.0
// Machines, tenants and job text for tests of the service mesh.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { globSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { eventually, waitTimeoutMs } from '../../stage/program.ts';
import type { MachineUser } from './machine-user.ts';

/** Waits until a condition holds or an assertion passes. */
export const holds = (what: string, check: () => unknown): Promise<true> =>
  eventually(what, waitTimeoutMs, async () => ((await check()) === false ? undefined : true));

/** Creates a namespace with its reserved domains and a token that may read and submit its jobs, and returns commands that use them. */
export async function meshTenant(server: MachineUser, name: string, ...domains: readonly string[]) {
  const file = join(server.home, `${name}.hcl`);
  writeFileSync(file, `namespace "${name}" { capabilities = ["list-jobs", "read-job", "submit-job"] }`);
  if (name !== 'default') await server.ok(['namespace', 'apply', name]);
  for (const domain of domains) await server.ok(['ingress', 'reserve', `-namespace=${name}`, domain]);
  await server.ok(['acl', 'policy', 'apply', name, file]);
  const token = (
    await server.ok(['acl', 'token', 'create', `-policy=${name}`, '-t', '{{.SecretID}}'])
  ).trim();
  const serai = (...args: string[]) => server.serai(args, { NOMAD_TOKEN: token, NOMAD_NAMESPACE: name });
  const ok = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await serai(...args);
    assert.equal(code, 0, `serai ${args.join(' ')}:\n${stdout}${stderr}`);
    return stdout;
  };
  const run = (groups: readonly string[]): Promise<string> => {
    writeFileSync(file, `job "app" {\n${groups.join('\n')}\n}\n`);
    return ok('job', 'run', '-detach', file);
  };
  return { token, serai, ok, run };
}

/** Returns a task that runs a shell script with BusyBox's commands. */
export const shellTask = (name: string, script: string, inTask = ''): string => `
  task "${name}" {
    ${inTask}
    driver = "exec"
    config {
      command = "/bin/busybox"
      args    = ["sh", "-c", ${JSON.stringify(script)}]
    }
    resources {
      cpu    = 20
      memory = 32
    }
  }`;

/** Returns a constraint on the node's name. */
export const onNode = (name: string): string =>
  `constraint {\n attribute = "\${node.unique.name}"\n value = "${name}"\n}`;

/** Returns a service block whose sidecar has upstreams, given as `name` or `namespace/name` by local port. */
export function callerService(name: string, upstreams: Readonly<Record<number, string>>): string {
  const blocks = Object.entries(upstreams).map(([port, destination]) => {
    const [service, namespace = ''] = destination.split('/').reverse();
    return `upstreams {\n destination_name = "${service}"\n destination_namespace = "${namespace}"\n local_bind_port = ${port}\n}`;
  });
  return `service {\n name = "${name}"\n connect {\n sidecar_service {\n proxy {\n${blocks.join('\n')}\n}\n}\n}\n}`;
}

/** Returns the group `api`: an HTTP server that listens only on its loopback, with a sidecar and an exposed check. */
export const apiGroup = (of: {
  readonly reply: string;
  readonly inGroup?: string;
  readonly inService?: string;
}): string => `
  group "api" {
    ${of.inGroup ?? ''}
    shutdown_delay = "2s"
    update { min_healthy_time = "1s" }
    network { mode = "bridge" }
    service {
      name = "api"
      port = "9001"
      ${of.inService ?? ''}
      connect {
        sidecar_service {}
      }
      check {
        expose   = true
        type     = "http"
        path     = "/health-\${NOMAD_GROUP_NAME}"
        interval = "1s"
        timeout  = "30s"
      }
    }
    ${shellTask('api', `cd /local; echo ok >health-api; echo ${of.reply} >index.html; exec busybox httpd -f -p 127.0.0.1:9001`)}
  }`;

/** Returns the lines that the tasks with this name have printed on a machine. */
export function taskLines({ data }: MachineUser, task: string): string[] {
  const logs = globSync(join(data, `alloc/*/alloc/logs/${task}.stdout.0`));
  return logs.flatMap((path) => readFileSync(path, 'utf8').split('\n').slice(0, -1));
}

/** Returns the IDs of a machine's mesh proxy processes, as the test sees them. */
export const meshProxiesOf = (node: MachineUser): number[] => workersOf(node, 'mesh-worker');

/** Asserts that a machine runs a worker, and only with this user ID and without capabilities. */
export function assertUnprivileged(node: MachineUser, worker: string, uid: number): void {
  const pids = workersOf(node, worker);
  assert.ok(pids.length > 0, `${node.name} runs no ${worker}`);
  for (const pid of pids) {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    assert.match(status, new RegExp(`^Uid:(\\t${uid}){4}$`, 'm'));
    assert.match(status, /^CapEff:\t0+$/m);
  }
}

function workersOf({ machine }: MachineUser, worker: string): number[] {
  const own = readlinkSync(`/proc/${machine.pid}/ns/pid`);
  const isWorker = (pid: string): boolean => {
    try {
      return (
        readlinkSync(`/proc/${pid}/ns/pid`) === own &&
        readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(worker)
      );
    } catch {
      return false;
    }
  };
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && isWorker(name))
    .map(Number);
}

const leafTemplate = `template {
  destination = "local/serial"
  data = "{{ with caLeaf \\"native\\" }}{{ .SerialNumber }}{{ end }}"
  change_mode = "noop"
}
template {
  destination = "local/roots"
  data = "{{ range caRoots }}{{ .RootCertPEM }}{{ end }}"
  change_mode = "noop"
}`;

/** Returns the group `native`, whose task prints its token at each start, renders its certificate, and exits when `local/exit` appears. */
export const nativeGroup = (task: string, node: string): string => `
  group "native" {
    ${onNode(node)}
    restart { delay = "1s" }
    service {
      name = "native"
      meta { mesh_allow = "web" }
      connect { native = true }
    }
    ${shellTask(task, 'echo $CONSUL_HTTP_TOKEN; until busybox rm /local/exit 2>/dev/null; do sleep 1; done', leafTemplate)}
  }`;

/** Sends a request to the Consul API socket of a native task, by default with the token that the task printed last. The status is 0 without a response. */
export async function nativeRequest(
  node: MachineUser,
  task: string,
  {
    path,
    body,
    token,
    seconds = 60,
  }: { readonly seconds?: number; readonly path: string; readonly body?: object; readonly token?: string },
): Promise<{ status: number; text: string }> {
  const [program = '', ...enter] = node.machine.enter();
  const script = 'cd "$0"/alloc/*/"$1"/secrets && shift && curl -s --unix-socket consul.sock "$@"; true';
  const { stdout } = await promisify(execFile)(program, [
    ...[...enter, '/bin/sh', '-c', script, node.data, task, '-w', '%{http_code}', '-m', String(seconds)],
    ...['-H', `X-Consul-Token: ${token ?? taskLines(node, task).at(-1)}`],
    ...(body ? ['-d', JSON.stringify(body)] : []),
    `http://localhost/v1/agent/connect/${path}`,
  ]);
  return { status: Number(stdout.slice(-3)), text: stdout.slice(0, -3) };
}
