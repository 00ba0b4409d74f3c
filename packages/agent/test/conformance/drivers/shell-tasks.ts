// SPDX-License-Identifier: MPL-2.0
// Task configs and driver setup for drivers that run binaries from the host.

import { execFileSync } from 'node:child_process';
import { nullLogger, systemClock } from '#base';
import type { DriverFactory, TaskDriver } from '#drivers';
import type { Behaviour } from './driver-suite.ts';
import type { TaskSandbox } from './task-sandbox.ts';

/** Returns a task config that runs a shell script with `args` as $1 and so on. */
export function shell(script: string, ...args: string[]): Readonly<Record<string, unknown>> {
  return { command: '/bin/sh', args: ['-c', script, 'sh', ...args] };
}

/** Returns the task config for a behavior, for drivers that take a `command` with `args`. */
export function shellTask(behaviour: Behaviour): Readonly<Record<string, unknown>> {
  switch (behaviour.kind) {
    case 'exit':
      return shell(`exit ${behaviour.code}`);
    case 'die':
      return shell(`kill -${behaviour.signal} $$`);
    case 'run':
      return { command: 'sleep', args: ['1000'] };
    case 'run-briefly':
      return shell(`sleep 0.1; exit ${behaviour.code}`);
    case 'stubborn':
      return shell('trap "" TERM INT; echo ready; while :; do sleep 0.05; done');
    case 'print':
      return shell('printf %s "$1"', behaviour.text);
    case 'unstartable':
      return { command: '/nonexistent/program' };
  }
}

/** The reason that containers can't be created here, or false. Used for `skip`. */
export const noContainers: string | false =
  process.getuid?.() !== 0 ? 'needs root' : hasRuntime() ? false : 'needs runc';

function hasRuntime(): boolean {
  try {
    execFileSync('runc', ['--version'], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

/** Returns a function that creates the driver as an agent with this plugin block would. */
export const opener =
  (make: DriverFactory, plugin: Readonly<Record<string, unknown>> = {}) =>
  (sandbox: TaskSandbox): TaskDriver =>
    make(plugin, {
      supervisor: sandbox.supervisor(),
      clock: systemClock,
      log: nullLogger,
      coreMhz: 2000,
    });
