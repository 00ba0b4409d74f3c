// SPDX-License-Identifier: MPL-2.0
// Three empty machines on which the commands of the main tutorial run as written, and a fourth with its CA and visitors.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { codeBlocks } from '../../../arch/pages.ts';
import { root, waitTimeoutMs } from '../../stage/program.ts';
import { startPebble } from './ingress.ts';
import { holds, meshNetwork } from './mesh.ts';
import type { Newcomer } from './newcomer.ts';

const path = 'docs/tutorials/production-app.md';
const text = readFileSync(join(root, path), 'utf8');
const blocks = codeBlocks({ path, text, lines: text.split('\n') });

/** The job file of the main tutorial. */
export const tutorialJob = blocks.find(({ info }) => info === 'hcl')?.text ?? '';

/** The commands of the main tutorial in order, with the machines that run them and the start of the output that it shows. */
export const tutorialSteps = blocks.flatMap(({ info, text: block }) => {
  const machines = /^# On (.*)/.exec(block)?.[1]?.match(/m\d/g) ?? ['m1'];
  const [first = '', ...output] = block.trim().split('\n');
  if (info === 'console') return [{ machines, command: first.slice(2), output: output.join('\n') }];
  const commands =
    info === 'shell' ? (block.match(/^[^#\n].*<<'END'\n[\s\S]*?\nEND$|^[^#\n].*/gm) ?? []) : [];
  return commands.map((command) => ({ machines, command, output: '' }));
});

/** The machines of the main tutorial. Each has its own host name, `/var/lib` and `/run`, so commands need no extra flags. */
export class TutorialMachines {
  readonly nodes: readonly Newcomer[];
  readonly visitor: Newcomer;
  readonly pebble: Awaited<ReturnType<typeof startPebble>>;
  /** The directory of the `serai` that commands run. */
  installation = root;
  #token = '';

  private constructor(nodes: readonly Newcomer[], visitor: Newcomer, pebble: TutorialMachines['pebble']) {
    this.nodes = nodes;
    this.visitor = visitor;
    this.pebble = pebble;
  }

  static async boot(t: TestContext): Promise<TutorialMachines> {
    const boot = await meshNetwork(t);
    const nodes = [await boot('m1', '10.0.0.1'), await boot('m2', '10.0.0.2'), await boot('m3', '10.0.0.3')];
    const visitor = await boot('visitor', '10.0.0.50');
    const machines = new TutorialMachines(nodes, visitor, await startPebble(visitor, '10.0.0.2', 'ca.test'));
    for (const { name, home } of nodes) {
      mkdirSync(join(home, 'lib'));
      writeFileSync(
        join(home, 'hosts'),
        '127.0.0.1 localhost\n10.0.0.3 shop.example.com\n10.0.0.50 ca.test\n',
      );
      writeFileSync(join(home, 'shop.nomad.hcl'), tutorialJob);
      await machines.shell(
        'mount --bind lib /var/lib; mount --bind hosts /etc/hosts; mount -t tmpfs run /run',
        name,
      );
    }
    return machines;
  }

  /** Runs shell commands on a machine and returns their output. Rejects if one fails. */
  shell(script: string, name = 'm1'): Promise<string> {
    const { machine, home } = this.nodes.find((node) => node.name === name) ?? this.visitor;
    const [command = '', ...enter] = machine.enter();
    const args = [...enter, 'unshare', '--uts', 'sh', '-ec', `hostname ${name}; cd; ${script}`];
    const PATH = `${this.installation}:/usr/sbin:/usr/bin:/sbin:/bin`;
    const env = { PATH, HOME: home, CURL_CA_BUNDLE: this.pebble.root };
    return new Promise((resolve, reject) => {
      execFile(command, args, { env, timeout: 2 * waitTimeoutMs }, (error, stdout, stderr) =>
        error ? reject(new Error(`${name}: ${script}\n${stdout}${stderr}`)) : resolve(stdout),
      );
    });
  }

  /** Runs a step of the tutorial. Only the join token and the CA are filled in, and the packages are already installed. */
  async follow({ machines, command, output }: (typeof tutorialSteps)[number]): Promise<void> {
    if (/^(apt|systemctl) /.test(command)) return;
    const script = command
      .replace('<token>', this.#token)
      .replace(/-acme=\S+/, this.pebble.options.join(' '));
    for (const name of machines) {
      // The tutorial says that the site takes a moment.
      if (command.startsWith('curl '))
        await holds(command, async () => {
          const printed = await this.shell(script, name);
          assert.ok(printed.startsWith(output), printed);
        });
      else {
        const printed = await this.shell(script, name);
        assert.ok(printed.startsWith(output), printed);
        this.#token ||= /serai-1-server-[^\s@]+/.exec(printed)?.[0] ?? '';
      }
    }
  }
}
