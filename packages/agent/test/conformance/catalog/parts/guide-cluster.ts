// SPDX-License-Identifier: MPL-2.0
// A cluster created by `serai up` in an isolated network namespace, on which the parts run the commands of
// docs/guides/catalog-clients.md.

import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { codeBlocks } from '../../../arch/pages.ts';
import { Machine, whyNoMachines } from '../../../e2e/machines/stage/machine.ts';
import { unmountBelow } from '../../../e2e/stage/mounts.ts';
import { endProcessesOf } from '../../../e2e/stage/processes.ts';
import { eventually, Running, root, waitTimeoutMs } from '../../../e2e/stage/program.ts';
import { LeftOut, type PartContext } from './part.ts';

const guide = 'docs/guides/catalog-clients.md';

/** Returns the code blocks under a heading of the guide to Consul clients. */
export function guideBlocks(heading: string): string[] {
  const sections = readFileSync(join(root, guide), 'utf8').split(/^## /m);
  const text = sections.find((section) => section.startsWith(`${heading}\n`));
  assert.ok(text, `${guide} has no section "${heading}"`);
  return codeBlocks({ path: guide, text, lines: text.split('\n') }).map((block) => block.text);
}

/** Responds to every request with the task's namespace and version. */
const webServer = `require('node:http')
  .createServer((_, response) => response.end(process.env.NOMAD_NAMESPACE + ' ' + process.env.VERSION))
  .listen(process.env.NOMAD_PORT_http);`;

interface ShellOptions {
  /** Relative to the cluster's directory. */
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** A command that runs the shell, for example as another user. */
  readonly through?: readonly string[];
}

/** One machine after `serai up`, with a shell for its operator. */
export class GuideCluster {
  readonly directory = mkdtempSync(join(tmpdir(), 'serai-clients-'));
  readonly #machine: Machine;
  readonly #path: string;
  readonly #started: Running[] = [];

  private constructor(machine: Machine, programs: readonly string[]) {
    this.#machine = machine;
    this.#path = [root, ...programs.map(dirname), process.env['PATH']].join(':');
  }

  /** @param programs paths of programs that the shell must find */
  static async up({ t }: PartContext, ...programs: readonly string[]): Promise<GuideCluster> {
    const reason = whyNoMachines();
    if (reason) throw new LeftOut(`it ${reason}`);
    const machine = await Machine.boot('clients');
    const cluster = new GuideCluster(machine, programs);
    t.after(() => cluster.#off());
    chmodSync(cluster.directory, 0o755);
    for (const line of ['link add eth0 type bridge', 'addr add 10.77.0.1/24 dev eth0', 'link set eth0 up'])
      machine.ip(line);
    const up = new Running(['up', `-data-dir=${cluster.path('data')}`, '-bind=10.77.0.1'], {
      env: { HOME: cluster.directory },
      enter: machine.enter(),
    });
    assert.equal((await up.ended).code, 0, up.stdout + up.stderr);
    return cluster;
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  read(name: string): string {
    return readFileSync(this.path(name), 'utf8');
  }

  write(name: string, text: string): void {
    mkdirSync(dirname(this.path(name)), { recursive: true });
    writeFileSync(this.path(name), text);
  }

  /** Starts shell commands in a PID namespace, so that `stop('SIGKILL')` kills all of their child processes at once. */
  start(text = '', { cwd = '', env = {}, through = [] }: ShellOptions = {}): Running {
    assert.notEqual(text, '', `${guide} lacks a code block`);
    // The first process stays a root shell: a change of user would clear its parent-death signal.
    const isolated = [
      'unshare',
      '--pid',
      '--kill-child=KILL',
      '--mount-proc',
      'sh',
      '-c',
      '"$@"; exit $?',
      'sh',
    ];
    const running = new Running(['-ec', text], {
      program: '/bin/sh',
      enter: [...this.#machine.enter('network'), ...isolated, ...through],
      cwd: this.path(cwd),
      env: { HOME: this.directory, PATH: this.#path, ...env },
    });
    this.#started.push(running);
    return running;
  }

  /** Runs shell commands that must succeed, and returns their output. */
  async run(text = '', options: ShellOptions = {}): Promise<string> {
    const { code, stdout, stderr } = await this.start(text, options).ended;
    assert.equal(code, 0, `${text}\n${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Reads a path of the catalog's API with the operator's token. */
  async catalog<T>(path: string): Promise<T> {
    const header = '"X-Consul-Token: $(cat data/machine-token)"';
    return JSON.parse(await this.run(`curl -sSf -H ${header} '127.0.0.1:8500/v1/${path}'`)) as T;
  }

  /** Asserts that each of these requests, such as `PUT kv/other`, is denied for the token in a file. */
  async assertDenied(tokenFile: string, ...requests: readonly string[]): Promise<void> {
    for (const request of requests) {
      const [method, path] = request.split(' ');
      const curl = `curl -sS -X ${method} -H "X-Consul-Token: $(cat ${tokenFile})" '127.0.0.1:8500/v1/${path}'`;
      assert.match(await this.run(curl), /Permission denied/, request);
    }
  }

  /** Runs or updates the job `shop` with the guide's group, and waits for its deployment. */
  async deployShop({ namespace = 'default', version = 'one', count = 2 } = {}): Promise<void> {
    this.write('server.cjs', webServer);
    this.write(
      'shop.nomad.hcl',
      `job "shop" {
        namespace = "${namespace}"
        group "web" {
          count = ${count}
          update { min_healthy_time = "3s" }
          ${guideBlocks('Register a service')[0]}
          task "server" {
            driver = "raw_exec"
            config {
              command = "${process.execPath}"
              args    = ["${this.path('server.cjs')}"]
            }
            env { VERSION = "${version}" }
            resources {
              cpu    = 50
              memory = 128
            }
          }
        }
      }`,
    );
    if (namespace !== 'default') await this.run(`serai namespace apply ${namespace}`);
    await this.run('serai job run shop.nomad.hcl');
  }

  /** Returns the sorted addresses of the healthy instances of `shop` in the namespace `default`. */
  async shopAddresses(): Promise<string[]> {
    type Instance = { readonly Service: { readonly Address: string; readonly Port: number } };
    const instances = await this.catalog<Instance[]>('health/service/shop?passing&ns=default');
    return instances.map(({ Service }) => `${Service.Address}:${Service.Port}`).sort();
  }

  async #off(): Promise<void> {
    for (const running of this.#started) await running.stop('SIGKILL');
    await this.#machine.off();
    await endProcessesOf(this.directory);
    unmountBelow(this.directory);
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 10 });
  }
}

/** Waits until a value equals the expected one. A timeout shows the end of the program's output. */
export async function becomes<T>(program: Running, look: () => T | Promise<T>, expected: T): Promise<void> {
  const check = async (): Promise<true> => {
    assert.deepEqual(await look(), expected);
    return true;
  };
  await eventually(JSON.stringify(expected), waitTimeoutMs, check).catch((error: Error) => {
    throw new Error(`${error.message}\n${(program.stdout + program.stderr).slice(-4_000)}`);
  });
}

/** Asserts that a program has logged no denied or failed request to the catalog. */
export function assertNoDenials({ stdout, stderr }: Running): void {
  assert.doesNotMatch(stdout + stderr, /Permission denied:|ACL not found|Unexpected response code/);
}
