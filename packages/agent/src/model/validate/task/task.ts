// SPDX-License-Identifier: MPL-2.0
// Validates a task. Whether its driver exists and accepts its configuration is checked elsewhere.

import type { Task, TaskCommand, TaskGroup } from '@serai/api';
import { parseSignal } from '#base';
import { maxTaskCommands, preStopsOf } from '../../task-commands.ts';
import { type ErrorList, quote } from '../error-list.ts';
import { hasNulCharacter } from '../path.ts';
import { validateAffinities, validateConstraints } from '../placement.ts';
import { validateRestart } from '../policies.ts';
import { validateTaskServices } from '../service/service.ts';
import { validateCsiPlugin, validateMounts } from '../volumes/volume.ts';
import { validateBackup } from './backup.ts';
import { validateTaskFiles } from './files.ts';
import { validateIdentities, validateVault } from './identity.ts';
import { validateSecrets } from './secrets.ts';
import { validateLogs, validateTaskResources } from './task-resources.ts';

/** Maximum size in bytes of a task name, which is also a directory name. Longer names are rejected. */
const maxTaskNameBytes = 128;

/** Validates a task and its blocks, adding to `errors`. Its driver's name and configuration are checked elsewhere. */
export function validateTask(errors: ErrorList, task: Task, group: TaskGroup): void {
  validateTaskName(errors, task.Name);
  errors.addIf(task.Driver === '', 'Missing task driver');
  validateTaskTimes(errors, task);
  if (task.Resources) validateTaskResources(errors, task.Resources);
  else errors.add('Missing task resources');
  validateLogs(errors, task.LogConfig, group.EphemeralDisk);
  validateConstraints(errors, task.Constraints, 'task');
  validateAffinities(errors, task.Affinities);
  if (task.RestartPolicy) validateRestart(errors, task.RestartPolicy);
  validateTaskServices(errors, task, group);
  validateTaskFiles(errors, task);
  if (task.Vault) validateVault(errors, task.Vault);
  validateIdentities(errors, task);
  validateMounts(errors, task, group);
  if (task.CSIPluginConfig) validateCsiPlugin(errors, task.CSIPluginConfig);
  validateLifecycle(errors, task);
  validateCommands(errors, task, 'post_start', task.PostStart ?? []);
  validateCommands(errors, task, 'pre_stop', preStopsOf(task));
  validateHealthcheck(errors, task);
  validateBackup(errors, task, group);
  validateSignals(errors, task);
  validateExtras(errors, task);
}

function validateSignals(errors: ErrorList, task: Task): void {
  const changing = [...(task.Templates ?? []), task.Vault, task.Identity, ...(task.Identities ?? [])];
  const changeSignals = changing.map((block) => (block?.ChangeMode === 'signal' ? block.ChangeSignal : ''));
  for (const [key, signals] of [
    ['kill_signal', [task.KillSignal]],
    ['change_signal', changeSignals],
  ] as const)
    for (const signal of new Set(signals))
      if (signal && parseSignal(signal) === undefined)
        errors.add(`${key} ${quote(signal)} is not a signal: use a name such as "SIGTERM" or "SIGRTMIN+3"`);
}

function validateTaskName(errors: ErrorList, name: string): void {
  if (name === '') {
    errors.add('Missing task name');
    return;
  }
  errors.addIf(/[/\\]/.test(name), 'Task name cannot include slashes');
  errors.addIf(hasNulCharacter(name), 'Task name contains a null character');
  // Names are keys of plain objects, where this one would set the prototype.
  errors.addIf(name === '__proto__', 'Task name "__proto__" is reserved');
  errors.addIf(
    Buffer.byteLength(name) > maxTaskNameBytes,
    `Task name is longer than ${maxTaskNameBytes} bytes`,
  );
}

function validateTaskTimes(errors: ErrorList, task: Task): void {
  errors.addIf(task.KillTimeout < 0, 'KillTimeout must be a positive value');
  errors.addIf(task.ShutdownDelay < 0, 'ShutdownDelay must be a positive value');
}

function validateHealthcheck(errors: ErrorList, { Healthcheck: timing, Driver: driver }: Task): void {
  if (!timing) return;
  errors.addIf(driver !== 'docker', 'healthcheck needs the docker driver: use a check in a service block');
  errors.addIf(
    Object.values(timing).some((value) => value < 0),
    'healthcheck must not have negative values',
  );
}

function validateCommands(
  errors: ErrorList,
  { Driver: driver }: Task,
  name: string,
  commands: readonly TaskCommand[],
): void {
  errors.addIf(
    commands.length > maxTaskCommands,
    `a task can have at most ${maxTaskCommands} ${name} commands`,
  );
  for (const { Command, Timeout, Env, User, WorkDir, Privileged } of commands.slice(0, maxTaskCommands)) {
    errors.addIf(Command === '', `${name} must have a command`);
    errors.addIf(Timeout <= 0, `${name} timeout must be greater than zero`);
    errors.addIf(
      driver === 'qemu',
      `${name} is not supported by the qemu driver, which cannot run commands in a task`,
    );
    errors.addIf(
      driver !== 'docker' && Boolean(User || WorkDir || Privileged),
      `${name} can have user, work_dir and privileged only with the docker driver`,
    );
    errors.addIf(Boolean(User?.includes('${')), `the user of ${name} can't have variables`);
    errors.addIf(
      Object.keys(Env ?? {}).some((variable) => !/^[^=\0]+$/.test(variable)),
      `the env of ${name} has a name that is empty or contains "="`,
    );
  }
}

function validateLifecycle(errors: ErrorList, task: Task): void {
  const lifecycle = task.Lifecycle;
  if (!lifecycle) return;
  const { Hook: hook, Sidecar: sidecar } = lifecycle;
  if (hook === '') errors.add('no lifecycle hook provided');
  else if (!['prestart', 'poststart', 'poststop'].includes(hook))
    errors.add(`invalid lifecycle hook: ${hook}; must be prestart, poststart or poststop`);
  errors.addIf(hook === 'poststop' && sidecar, 'a poststop task cannot be a sidecar');
  errors.addIf(task.Leader && hook !== '', 'a task with a lifecycle hook cannot be the leader');
}

/** Blocks of later versions. */
function validateExtras(errors: ErrorList, task: Task): void {
  const actions = new Set<string>();
  for (const action of task.Actions ?? []) {
    errors.addIf(!/^[a-zA-Z0-9-]{1,128}$/.test(action.Name), `Invalid action name: ${quote(action.Name)}`);
    errors.addIf(action.Command === '', `Action ${quote(action.Name)} needs a command`);
    errors.addIf(actions.has(action.Name), `Action ${quote(action.Name)} is defined twice`);
    actions.add(action.Name);
  }
  validateSecrets(task, errors);
}
