// SPDX-License-Identifier: MPL-2.0
// Three empty machines on which the commands of a tutorial run as written. A fourth is the reader's laptop, and has the
// CA, the backup target, the receiver of alerts and the visitors.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { codeBlocks } from '../../../arch/pages.ts';
import { restic, startS3, weed } from '../../stage/backup-targets.ts';
import { root, waitTimeoutMs } from '../../stage/program.ts';
import { withShipped } from '../../stage/shipped.ts';
import { startOn, startPebble } from './ingress.ts';
import { type Lan, type Lifetime, lanOf } from './lan.ts';
import { type Switch, skipWithoutMachines } from './machine.ts';
import type { MachineUser } from './machine-user.ts';
import { holds } from './mesh.ts';

type Allocation = Record<'ID' | 'NodeID' | 'NodeName' | 'TaskGroup' | 'ClientStatus', string>;

/** A command of a tutorial. */
export interface TutorialStep {
  /** The heading above it. */
  readonly section: string;
  readonly machines: readonly string[];
  readonly command: string;
  /** The start of the output, if the tutorial shows it. */
  readonly output: string;
}

/** Returns a tutorial's commands in order, and the one file that it shows. Commands run on `usual` unless a comment names machines. */
function readTutorial(name: string, usual: string): { steps: TutorialStep[]; file: string } {
  const path = `docs/${name}.md`;
  const page = readFileSync(join(root, path), 'utf8');
  const lines = page.split('\n');
  const blocks = codeBlocks({ path, text: page, lines });
  const steps = blocks.flatMap(({ info, line, text }): TutorialStep[] => {
    const heading = lines.slice(0, line).findLast((each) => each.startsWith('## '));
    const machines = /^# On (.*)/.exec(text)?.[1]?.match(/m\d/g) ?? [usual];
    const place = { section: heading?.slice(3) ?? '', machines };
    const [first = '', ...output] = text.trim().split('\n');
    if (info === 'console') return [{ ...place, command: first.slice(2), output: output.join('\n') }];
    const commands = info === 'shell' ? (text.replaceAll('&&\n', '&& ').match(/^[^#\n].*/gm) ?? []) : [];
    return commands.map((command) => ({ ...place, command, output: '' }));
  });
  return { steps, file: blocks.find(({ info }) => info === 'hcl' || info === 'yaml')?.text ?? '' };
}

/** The tutorial for one machine. */
export const firstTutorial = readTutorial('guides/getting-started', 'm1');
/** The main tutorial, which deploys examples/shop. */
export const appTutorial = readTutorial('tutorials/production-app', 'laptop');
/** The steps that replace `machine add` on machines without SSH and systemd. */
export const machinesGuide = readTutorial('guides/machines', 'laptop');
/** The tutorial for a job file. */
export const jobTutorial = readTutorial('tutorials/nomad-job', 'm1');
/** The guide that deploys examples/postgres. */
export const databaseGuide = readTutorial('guides/postgresql', 'laptop');

/** Whether a step only builds or installs packages, which the test's host already has. */
export const isInstallation = ({ command }: TutorialStep): boolean => /^(apt |systemctl |npm )/.test(command);

/** A webhook receiver that appends each request's body to a file. */
const receiver = `require('http').createServer(async (request, response) => {
  require('fs').appendFileSync(process.argv[1], await require('stream/consumers').text(request) + '\\n');
  response.end();
}).listen(8099)`;

const hostsWith = (site: string): string =>
  `127.0.0.1 localhost\n${site} shop.example.com\n10.0.0.50 ca.test\n`;

/** Returns the reason to skip a test that runs on a tutorial's machines and needs these `programs` too, or false. */
export function skipWithoutTutorialMachines(...programs: readonly string[]): string | false {
  const missing = ['pebble', 'psql', 'etcd', 'socat', 'wg', 'wireguard-go', ...programs].filter((name) =>
    ['/usr/bin', '/usr/sbin'].every((directory) => !existsSync(join(directory, name))),
  );
  if (restic === '' || weed === '') missing.push('restic and SeaweedFS');
  assert.ok(process.env['CI'] !== 'true' || missing.length === 0, `CI lacks ${missing.join(', ')}`);
  return skipWithoutMachines() || (missing.length > 0 && `needs ${missing.join(', ')}`);
}

/** The machines of a tutorial. Each has its own host name, `/var/lib` and `/run`, so commands need no extra flags. */
export class TutorialMachines {
  readonly nodes: MachineUser[] = [];
  readonly visitor: MachineUser;
  readonly pebble: Awaited<ReturnType<typeof startPebble>>;
  /** The URL of a backup target on the visitor's machine. */
  readonly target: string;
  /** The recovery key that the tutorial's commands have printed. */
  recoveryKey = '';
  readonly #lan: Lan;
  readonly #outsiders: MachineUser[] = [];
  #token = '';
  /** The command that `context invite` has printed. */
  #invitation = '';

  private constructor(
    lan: Lan,
    { visitor, pebble, target }: Pick<TutorialMachines, 'visitor' | 'pebble' | 'target'>,
  ) {
    this.#lan = lan;
    this.visitor = visitor;
    this.pebble = pebble;
    this.target = target;
  }

  static async boot(t: Lifetime, { nodes = 3, hasBackupTarget = true } = {}): Promise<TutorialMachines> {
    const lan = await lanOf(t);
    const visitor = await lan.bootUser('laptop', '10.0.0.50');
    const [pebble, target] = await Promise.all([
      startPebble(visitor, '10.0.0.2', 'ca.test'),
      hasBackupTarget
        ? startS3({
            directory: join(visitor.home, 's3'),
            address: visitor.address,
            enter: visitor.machine.enter(),
          })
        : '',
    ]);
    const machines = new TutorialMachines(lan, { visitor, pebble, target });
    writeFileSync(join(visitor.home, 'alerts'), '');
    startOn(visitor, [process.execPath, '-e', receiver, join(visitor.home, 'alerts')]);
    await machines.#prepare(visitor);
    await machines.shell('sysctl net.ipv4.icmp_ratelimit=0', visitor.name);
    for (let count = 0; count < nodes; count++) await machines.add();
    return machines;
  }

  /** Boots the next empty machine: `m1` at 10.0.0.1, and so on. */
  async add(): Promise<MachineUser> {
    const number = this.nodes.length + 1;
    const node = await this.#lan.bootUser(`m${number}`, `10.0.0.${number}`);
    this.nodes.push(node);
    writeFileSync(join(node.home, 'shop.nomad.hcl'), jobTutorial.file);
    await this.#prepare(node);
    return node;
  }

  /** Boots a machine that is not for the cluster, such as another laptop. */
  async addOutsider(name: string, address: string): Promise<MachineUser> {
    const outsider = await this.#lan.bootUser(name, address);
    this.#outsiders.push(outsider);
    await this.#prepare(outsider);
    return outsider;
  }

  get network(): Switch {
    return this.#lan.net;
  }

  /** Boots a machine again that is off. It keeps its `/var/lib`. */
  async reboot(old: MachineUser): Promise<MachineUser> {
    const node = await this.#lan.bootUser(old.name, old.address);
    this.nodes[this.nodes.indexOf(old)] = node;
    await this.#prepare(node);
    return node;
  }

  async #prepare({ name, home }: MachineUser): Promise<void> {
    mkdirSync(join(home, 'lib'), { recursive: true });
    writeFileSync(join(home, 'hosts'), hostsWith('10.0.0.3'));
    // The laptop refuses DNS queries at once. Otherwise each attempt to reach a registry waits for a timeout.
    writeFileSync(join(home, 'resolv.conf'), 'nameserver 10.0.0.50\n');
    await this.shell(
      'mount --bind lib /var/lib; for f in hosts resolv.conf; do mount --bind $f /etc/$f; done; mount -t tmpfs run /run',
      name,
    );
  }

  /** Makes the site's name resolve to a machine on the laptop. */
  pointSiteAt({ address }: MachineUser): void {
    writeFileSync(join(this.visitor.home, 'hosts'), hostsWith(address));
  }

  /** The messages that the tutorial's notification target has received. */
  get alerts(): string {
    return readFileSync(join(this.visitor.home, 'alerts'), 'utf8');
  }

  /** Runs a scenario, and prints the agents' logs if it fails. */
  async withLogs(t: TestContext, scenario: () => Promise<void>): Promise<void> {
    await scenario().catch(async (error: unknown) => {
      for (const { name, machine } of this.nodes)
        if (machine.alive)
          t.diagnostic(await this.shell('tail -n 100 /var/lib/serai/log/serai.log || true', name));
      throw error;
    });
  }

  /** Runs shell commands on a machine and returns their output. Rejects if one fails. */
  shell(script: string, name = 'm1'): Promise<string> {
    const { machine, home } =
      [...this.nodes, ...this.#outsiders].find((each) => each.name === name) ?? this.visitor;
    const [command = '', ...enter] = machine.enter();
    const args = [...enter, 'unshare', '--uts', 'sh', '-ec', `hostname ${name}; cd; ${script}`];
    const PATH = `${home}/.local/bin:${root}:${withShipped('/usr/sbin:/usr/bin:/sbin:/bin')}`;
    const env = { PATH, HOME: home, CURL_CA_BUNDLE: this.pebble.root };
    return new Promise((resolve, reject) => {
      execFile(command, args, { env, timeout: 4 * waitTimeoutMs }, (error, stdout, stderr) =>
        error ? reject(new Error(`${name}: ${script}\n${stdout}${stderr}`)) : resolve(stdout),
      );
    });
  }

  /**
   * Runs a step of a tutorial, and returns its last machine's output. Only the tokens, the first machine's address, the
   * CA, the backup target and the webhook are filled in. A command that is marked `# fails` must exit with 1.
   */
  async follow(step: TutorialStep): Promise<string> {
    const { machines, command, output } = step;
    if (isInstallation(step)) return '';
    const filled = command
      .replace('<token>', this.#token)
      .replace(/^serai context join .*/, this.#invitation)
      .replace('203.0.113.1', '10.0.0.1')
      .replace(/s3:\S+/, this.target)
      .replace(/-acme=\S+/, this.pebble.options.join(' '))
      .replace(/-url=\S+/, `-url=http://${this.visitor.address}:8099/`)
      .replace(/^(.+) # fails$/, (_, failing) => `code=0; ${failing} 2>&1 || code=$?; test $code = 1`);
    let printed = '';
    for (const name of machines) {
      const run = async (): Promise<void> => {
        printed = await this.shell(name === 'laptop' ? `cd shop; ${filled}` : filled, name);
        assert.ok(printed.startsWith(output), printed);
      };
      // The tutorials say that the certificate takes a moment.
      await (command.startsWith('curl ') ? holds(command, run) : run());
      this.#token = /^serai-1-server-\S+$/m.exec(printed)?.[0] ?? this.#token;
      this.#invitation ||= /^serai context join .*/m.exec(printed)?.[0] ?? '';
      this.recoveryKey ||= /serai-recovery-\w+/.exec(printed)?.[0] ?? '';
    }
    return printed;
  }

  /** Returns the running and pending allocations of a group of the tutorial's job. */
  async running(group: string): Promise<Allocation[]> {
    const all: Allocation[] = JSON.parse(await this.shell('serai job allocs -json shop'));
    return all.filter(
      ({ TaskGroup, ClientStatus }) => TaskGroup === group && /running|pending/.test(ClientStatus),
    );
  }
}
