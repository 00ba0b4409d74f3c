// SPDX-License-Identifier: MPL-2.0
// Adding a task hook, a driver or a detector takes one file and one list entry. This test adds each to a copy of the
// sources and runs the copy.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { root, sourceRoot } from './sources.ts';

/** The modules that this test changes. The others come from the checkout. */
const changed = ['client', 'drivers'];

/** A copy of the package to which new parts can be added. */
class Copy {
  readonly directory = mkdtempSync(join(tmpdir(), 'serai-seams-'));

  constructor(t: TestContext) {
    t.after(() => rmSync(this.directory, { recursive: true, force: true }));
    cpSync(join(root, 'packages/agent/package.json'), join(this.directory, 'package.json'));
    symlinkSync(join(root, 'node_modules'), join(this.directory, 'node_modules'));
    mkdirSync(join(this.directory, 'src'));
    for (const name of readdirSync(sourceRoot)) {
      const to = join(this.directory, 'src', name);
      if (changed.includes(name)) cpSync(join(sourceRoot, name), to, { recursive: true });
      else symlinkSync(join(sourceRoot, name), to);
    }
  }

  /** Adds one file, and one line after an existing line in a list. */
  add(part: {
    readonly file: string;
    readonly code: string;
    readonly list: string;
    readonly after: string;
    readonly line: string;
  }): void {
    const file = join(this.directory, 'src', part.file);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, part.code);
    const list = join(this.directory, 'src', part.list);
    const text = readFileSync(list, 'utf8');
    assert.ok(text.includes(`\n  ${part.after},\n`), `${part.list} has no line "${part.after}"`);
    const name = part.line.split(': ').at(-1);
    const from = part.file.slice(dirname(part.list).length + 1);
    const withLine = text.replace(`\n  ${part.after},\n`, (line) => `${line}  ${part.line},\n`);
    writeFileSync(list, `import { ${name} } from './${from}';\n${withLine}`);
  }

  run(code: string): unknown {
    const file = join(this.directory, 'run.ts');
    writeFileSync(file, code);
    return JSON.parse(
      execFileSync(process.execPath, [basename(file)], { cwd: this.directory, encoding: 'utf8' }),
    );
  }
}

test('adding a task hook, a driver or a detector takes one file and one line each', (t) => {
  const copy = new Copy(t);
  copy.add({
    file: 'client/task-runner/hooks/greeting.ts',
    code: `import type { TaskHook } from '../task-hook.ts';
export const greetingHook: TaskHook = {
  name: 'greeting',
  prestart: async ({ task }) => ({ env: { GREETING: \`hello \${task.Name}\` } }),
};
`,
    list: 'client/task-runner/hooks/list.ts',
    after: 'taskUserHook',
    line: 'greetingHook',
  });
  copy.add({
    file: 'drivers/echo/echo-driver.ts',
    code: `import type { DriverCapabilities } from '../contract.ts';
import type { DriverFactory } from '../driver-factory.ts';
import { SupervisedDriver } from '../supervised/supervised-driver.ts';
class EchoDriver extends SupervisedDriver {
  readonly name = 'echo';
  readonly capabilities: DriverCapabilities = {
    sendSignals: true,
    exec: true,
    fsIsolation: 'none',
    mounts: false,
    networks: false,
  };
  parseConfig({ text }: Readonly<Record<string, unknown>>): string {
    return String(text);
  }
  protected commandOf(config: unknown): readonly [string, ...string[]] {
    return ['echo', String(config)];
  }
}
export const echoDriver: DriverFactory = (_, deps) => new EchoDriver({ enabled: true, noCgroups: true }, deps);
`,
    list: 'drivers/driver-registry.ts',
    after: 'raw_exec: rawExecDriver',
    line: 'echo: echoDriver',
  });
  copy.add({
    file: 'client/fingerprint/detectors/moon.ts',
    code: `import type { Fingerprinter } from '../fingerprinter.ts';
export const moonFingerprinter: Fingerprinter = {
  name: 'moon',
  periodMs: 0,
  detect: async () => ({ attributes: { 'moon.phase': 'full' } }),
};
`,
    list: 'client/fingerprint/detectors/list.ts',
    after: 'versionFingerprinter',
    line: 'moonFingerprinter',
  });
  assert.deepEqual(copy.run(startOfTask), {
    drivers: ['build', 'docker', 'exec', 'java', 'mock_driver', 'podman', 'qemu', 'raw_exec', 'echo'],
    greeting: 'hello web',
    config: 'hello web, the moon is full',
  });
});

/** A script that runs all hooks for a task of the new driver, on a node with the attributes from the new detector. */
const startOfTask = `
import { Allocation, Job, make, Node, Task, TaskGroup } from '@serai/api';
import { nullLogger, systemClock, systemRandom } from '#base';
import { DriverRegistry } from '#drivers';
import { fingerprinters } from './src/client/fingerprint/detectors/list.ts';
import { HookRunner } from './src/client/task-runner/hook-runner.ts';
import { taskHooks } from './src/client/task-runner/hooks/list.ts';
import { startRequest } from './src/client/task-runner/start-request.ts';

const drivers = new DriverRegistry({ plugins: {} }, { clock: systemClock, log: nullLogger });
const found = await fingerprinters.find(({ name }) => name === 'moon').detect({});
const task = make(Task, { Name: 'web', Driver: 'echo', Config: { text: '\${GREETING}, the moon is \${attr.moon.phase}' } });
const context = {
  task,
  alloc: make(Allocation, {}),
  job: make(Job, {}),
  group: make(TaskGroup, { Tasks: [task] }),
  node: make(Node, { Attributes: found.attributes }),
  region: 'global',
  driver: drivers.get('echo'),
  allocDir: { buildTask: async () => {}, setTraversable: async () => {}, mountSecrets: async () => {} },
  paths: {},
  log: nullLogger,
  signal: new AbortController().signal,
  emit: () => {},
  redact: () => {},
  first: true,
};
const setup = await new HookRunner(taskHooks({ options: {}, csi: {} })).prestart(context);
const { env, config } = startRequest(context, setup, systemRandom);
console.log(JSON.stringify({ drivers: drivers.names, greeting: env.GREETING, config }));
`;
