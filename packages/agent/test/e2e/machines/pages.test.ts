// SPDX-License-Identifier: MPL-2.0
// Runs the commands of the documentation pages in order, in both setups that readers have: after `serai up`, and with
// an agent that uses the configuration from the "operating" guide.

import assert from 'node:assert/strict';
import { chmodSync, cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { type CodeBlock, codeBlocks, type Page, pages } from '../../arch/pages.ts';
import { eventually, root, waitTimeoutMs } from '../stage/program.ts';
import { GuideMachine } from './stage/guide.ts';
import { skipWithoutMachines } from './stage/machine.ts';

const skip = skipWithoutMachines();

/**
 * Pages that apply to every setup. `secured` lists those about features that only `serai up` or an equivalent
 * configuration enables.
 */
const everywhere = [
  'README.md',
  'docs/guides/jobs.md',
  'docs/guides/services.md',
  'docs/guides/operating.md',
  'docs/guides/troubleshooting.md',
  'docs/guides/coming-from-nomad.md',
  'docs/reference/http-api.md',
  'docs/reference/metrics.md',
  'examples/README.md',
];
const secured = [
  'docs/security/hardening.md',
  'docs/guides/acl.md',
  'docs/guides/audit.md',
  'docs/guides/variables.md',
  'docs/guides/sentinel.md',
  'docs/guides/state.md',
];
/** The pages that CI follows. */
const firstPages = ['README.md', 'docs/security/hardening.md'];

/** Commands that are skipped, because other tests cover them or they need something that no test machine has. */
const leftOut: readonly (readonly [pattern: RegExp, because: string])[] = [
  [/^(?!(\w+=\S+ )*(\.\/)?serai |grep |openssl rand)/, 'a program that is not ours'],
  [
    /serai (up|down|join|agent|login|machine (reboot|remove))\b/,
    'starts or ends agents, or needs a provider: tests of their own',
  ],
  [
    /serai (server (migrate-state|recover-state)|operator snapshot agent)/,
    'needs an agent that is stopped, or never ends',
  ],
  [/serai import\b|<name>/, 'needs another cluster or file: tests of their own'],
  [
    /serai (acl explain [0-9a-f]{16}|acl policy (generate|test policies))/,
    'the id on the page is an example',
  ],
  [/serai (ca rotate|node revoke|cert revoke|acl token delete|ui)\b/, 'a test of its own'],
  [/-login-token|\/etc\/nomad\.d|-namespace prod -job|\/var\/(log|lib)/, 'files and tokens of the reader'],
  [/serai acl (auth-method|binding-rule) create.*(oidc|github|company)/, 'asks the provider for its keys'],
  [
    /serai (operator snapshot restore|quota status team|acl explain -accessor|node status -ca-cert)/,
    'tests of their own',
  ],
];

/** Commands that run until they are interrupted. */
const endless = /logs .*-f|serai monitor|event\/stream|wait=/;
/** Exit codes other than 0 that mean success. */
const otherCodes: readonly (readonly [RegExp, number])[] = [
  [/serai job plan/, 1],
  [/serai acl explain/, 2],
  [endless, 124],
];

function commandsOf(page: Page): string[] {
  const shell = codeBlocks(page).filter(({ info }) => /^(sh|shell)?$/.test(info));
  return shell
    .flatMap((block) => linesOf(block))
    .filter((line) => !leftOut.some(([what]) => what.test(line)));
}

/** Returns a code block's command lines. If the block has prompts, the lines without one are output. */
function linesOf({ text }: CodeBlock): string[] {
  const lines = text
    .replaceAll(/\\\n\s*/g, ' ')
    .split('\n')
    .map((line) => line.replace(/\s+#\s.*$/, '').trim());
  const prompted = lines.filter((line) => line.startsWith('$ '));
  return (prompted.length > 0 ? prompted.map((line) => line.slice(2)) : lines).filter(Boolean);
}

/** Files that the pages assume the reader has. */
const readersFiles: Readonly<Record<string, string>> = {
  'input.txt': 'input',
  'migrate.sh': '#!/bin/sh\nexit 0\n',
  'policy.hcl': 'node { policy = "read" }\n',
  'drivers.sentinel': 'main = true\n',
};

class Reader {
  readonly #guide: GuideMachine;

  constructor(guide: GuideMachine) {
    this.#guide = guide;
  }

  /** Runs the page's commands, except those that match `except`, and returns the failures. */
  async read(page: Page, except?: RegExp): Promise<string[]> {
    const example = this.#guide.read('examples/jobs/service.nomad.hcl');
    const jobs = new Map([['web', example], ...codeBlocks(page).flatMap(jobOf)]);
    for (const [name, text] of jobs) {
      this.#guide.file(`${name}.nomad.hcl`, text);
      this.#guide.ok(`./serai job run -detach ${name}.nomad.hcl`);
    }
    const wrong: string[] = [];
    for (const command of commandsOf(page).filter((each) => !except?.test(each))) {
      // Detach, because other tests cover what these commands wait for.
      const line = (await this.#filled(command)).replace(
        /serai job run (?!-detach)/,
        'serai job run -detach ',
      );
      const { code, stdout, stderr } = this.#guide.shell(endless.test(line) ? `timeout 2 ${line}` : line);
      if (code === 0 || otherCodes.some(([what, other]) => what.test(line) && code === other)) continue;
      wrong.push(`${page.path}: ${line}: exit code ${code}\n${stdout.slice(-300)}${stderr.slice(-600)}`);
    }
    return wrong;
  }

  /** Replaces placeholder IDs with those of a running allocation. */
  async #filled(command: string): Promise<string> {
    if (!/<(alloc|eval|node|job)>|ALLOCATION/.test(command)) return command;
    const [alloc, evaluation, node, job] = await eventually('an allocation runs', waitTimeoutMs, () => {
      const format =
        '{{range .}}{{if and (eq .ClientStatus "running") (eq .JobID "web" "clock" "shop")}}{{.ID}} {{.EvalID}} {{.NodeID}} {{.JobID}}{{"\\n"}}{{end}}{{end}}';
      const found = this.#guide.shell(`./serai alloc status -t '${format}'`);
      return found.stdout.trim() === '' ? undefined : found.stdout.split('\n')[0]?.split(' ');
    });
    return command
      .replace(/<alloc>|ALLOCATION/, alloc ?? '')
      .replace('<eval>', evaluation ?? '')
      .replace('<node>', node ?? '')
      .replace('<job>', job ?? '');
  }
}

/** Returns the job's name and text if the block contains a complete job. */
function jobOf({ info, text }: CodeBlock): [string, string][] {
  const [, name] = (info === 'hcl' && /^job "([^"]+)"/m.exec(text)) || [];
  return name === undefined ? [] : [[name, text]];
}

async function machine(t: TestContext): Promise<GuideMachine> {
  const guide = await GuideMachine.boot(t);
  for (const path of ['./serai', 'bin/serai']) symlinkSync(`${root}serai`, guide.path(path));
  cpSync(join(root, 'examples'), guide.path('examples'), { recursive: true });
  for (const [name, text] of Object.entries(readersFiles)) guide.file(name, text);
  chmodSync(guide.path('migrate.sh'), 0o755);
  guide.file('serai.hcl', ownConfiguration().replace('"/var/lib/serai"', JSON.stringify(guide.path('own'))));
  return guide;
}

/** Returns the guide's first agent configuration, plus the block that it adds for metrics. */
function ownConfiguration(): string {
  const blocks = codeBlocks(pageOf('docs/guides/operating.md')).filter(({ info }) => info === 'hcl agent');
  return [blocks[0], ...blocks.filter(({ text }) => text.startsWith('telemetry'))]
    .map((block) => block?.text)
    .join('\n');
}

const pageOf = (path: string): Page => {
  const page = pages().find((each) => each.path === path);
  assert.ok(page, path);
  return page;
};

test('the documentation pages work as written after serai up', { skip }, async (t) => {
  const guide = await machine(t);
  guide.ok('./serai up -data-dir="$PWD/data"');
  t.after(() => guide.shell('./serai down -stop-tasks'));
  const reader = new Reader(guide);
  for (const path of [...everywhere, ...secured])
    await t.test(path, { skip: !firstPages.includes(path) && skipUnlessNightly() }, async () =>
      assert.deepEqual(await reader.read(pageOf(path)), []),
    );
});

test('the documentation pages work as written with a custom configuration', {
  skip: skipUnlessNightly() || skip,
}, async (t) => {
  const guide = await machine(t);
  await guide.agent('serai.hcl');
  const reader = new Reader(guide);
  // This configuration has no ACLs.
  for (const path of everywhere)
    await t.test(path, async () => assert.deepEqual(await reader.read(pageOf(path), /serai acl /), []));
});
