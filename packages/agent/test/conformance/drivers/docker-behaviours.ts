// SPDX-License-Identifier: MPL-2.0
// Implements the task behaviors of the shared driver suite for containers. Runs inside the test sandbox.

import { after } from 'node:test';
import { nullLogger, systemClock } from '#base';
import { type DriverDependencies, dockerDriver } from '#drivers';
import { DockerDaemon } from '../../integration/docker/docker-box.ts';
import { type Behaviour, driverSuite } from './driver-suite.ts';
import type { TaskSandbox } from './task-sandbox.ts';

const daemon = await DockerDaemon.start();
after(() => daemon.stop());

/** PID 1 of a container receives only the signals that it has handlers for. */
const dies = 'for s in 2 3 10 15; do trap "exit $((128 + s))" $s; done; while :; do sleep 0.05; done';

function shell(script: string, ...args: string[]): Readonly<Record<string, unknown>> {
  return { image: 'serai/test:1', network_mode: 'none', command: 'sh', args: ['-c', script, 'sh', ...args] };
}

function config(behaviour: Behaviour): Readonly<Record<string, unknown>> {
  switch (behaviour.kind) {
    case 'exit':
      return shell(`exit ${behaviour.code}`);
    case 'die':
      return shell(`sh -c 'kill -${behaviour.signal} $$'; exit $?`);
    case 'run':
      return shell(dies);
    case 'run-briefly':
      return shell(`sleep 0.1; exit ${behaviour.code}`);
    case 'stubborn':
      return shell('trap "" TERM INT; echo ready; while :; do sleep 0.05; done');
    case 'print':
      return shell('printf %s "$1"', behaviour.text);
    case 'unstartable':
      return { ...shell(''), command: '/nonexistent/program' };
  }
}

const open = (sandbox: TaskSandbox) => {
  const dependencies: DriverDependencies = {
    supervisor: sandbox.supervisor(),
    clock: systemClock,
    log: nullLogger,
    coreMhz: 2000,
  };
  return dockerDriver({ endpoint: daemon.endpoint }, dependencies);
};

driverSuite('docker', { config, open, stopSignal: 15, hidesSignals: true, crowd: 10 });
