// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { AllocatedTaskResources, make } from '@serai/api';
import { javaDriver } from '#drivers';
import { type Behaviour, driverSuite } from './driver-suite.ts';
import { noContainers, opener } from './shell-tasks.ts';
import { TaskSandbox } from './task-sandbox.ts';

const jar = fileURLToPath(new URL('../../fixtures/java/behaviour.jar', import.meta.url));
/** JVM flags for fast startup and low memory use. */
const lean = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xmx32m'];

function java(args: readonly unknown[], options: readonly string[] = []): Readonly<Record<string, unknown>> {
  return { jar_path: '/alloc/behaviour.jar', jvm_options: [...lean, ...options], args };
}

function config(behaviour: Behaviour): Readonly<Record<string, unknown>> {
  switch (behaviour.kind) {
    case 'exit':
      return java(['exit', behaviour.code, 0]);
    case 'die':
      return java(['die', behaviour.signal], ['-Xrs']);
    case 'run':
      // Without -Xrs, the JVM handles the signal and exits by itself.
      return java(['run'], ['-Xrs']);
    case 'run-briefly':
      return java(['exit', behaviour.code, 100]);
    case 'stubborn':
      return java(['stubborn']);
    case 'print':
      return java(['print', encodeURIComponent(behaviour.text)]);
    case 'unstartable':
      return { ...java([]), work_dir: '/usr/nonexistent' };
  }
}

const skip = noContainers || (hasJava() ? false : 'needs java');

if (skip) test('driver java', { skip });
else
  driverSuite('java', {
    config,
    open: (sandbox) => {
      const there = join(sandbox.allocDir, 'alloc', 'behaviour.jar');
      // The driver may be reopened while a JVM is still reading the JAR.
      if (!existsSync(there)) copyFileSync(jar, there);
      return opener(javaDriver)(sandbox);
    },
    openDisabled: opener(javaDriver, { enabled: false }),
    // The JVM turns SIGSEGV into SIGABRT.
    deaths: [9, 15],
    // Each task is a whole JVM.
    crowd: 4,
  });

test("a JVM sizes its heap from the task's memory limit, not the host's memory", { skip }, async (t) => {
  const sandbox = new TaskSandbox(t);
  const driver = opener(javaDriver)(sandbox);
  copyFileSync(jar, join(sandbox.allocDir, 'alloc', 'behaviour.jar'));
  const config = {
    class: 'Behaviour',
    class_path: '/alloc/behaviour.jar',
    jvm_options: ['-XX:MaxRAMPercentage=50'],
    args: ['memory'],
  };
  const resources = make(AllocatedTaskResources, {
    Cpu: { CpuShares: 100, ReservedCores: null },
    Memory: { MemoryMB: 256, MemoryMaxMB: 0 },
  });
  const task = sandbox.task(driver, { config, resources });
  await driver.start(task);
  t.after(() => driver.destroy(task.id));
  assert.equal((await driver.wait(task.id, new AbortController().signal)).exitCode, 0);
  const megabytes = Number(sandbox.output().toString());
  assert.ok(megabytes > 100 && megabytes <= 128, `${megabytes} MB`);
});

function hasJava(): boolean {
  try {
    execFileSync('java', ['-version'], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}
