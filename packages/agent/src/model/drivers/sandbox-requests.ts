// SPDX-License-Identifier: MPL-2.0
// Privilege requests of exec, java and qemu tasks that depend on a client's user policy or QEMU allowlist. Pure.

import type { Task } from '@serai/api';
import { deniedQemuArgument, qemuArgsAttribute, qemuEmulatorsAttribute } from './qemu-args.ts';
import {
  allowsRoot,
  optionDenyingUser,
  publishedUserPolicy,
  rootCapabilities,
  settingForUser,
} from './task-users.ts';

/**
 * A setting of an exec, java or qemu task that weakens its isolation, such as `user` or a QEMU argument, with a test of
 * whether a node allows it and the client setting that would.
 */
export interface SandboxRequest {
  /** The setting as the job has it, for messages. */
  readonly description: string;
  /** The key in the driver's plugin `config` that allows it. */
  readonly setting: string;
  /** The entry of `allow_paths` in that setting. */
  readonly pathEntry?: string | undefined;
  /** The entry of `allow_caps` in that setting. */
  readonly capability?: string;
  /** `setting` is a complete block of the agent's configuration instead. */
  readonly isAgentSetting?: boolean;
  /** Replaces the suggestion of `setting` where that alone would not make the task run. */
  readonly advice?: string | undefined;
  /** Whether a node with these attributes allows it. */
  readonly isAllowed: (attributes: Readonly<Record<string, string>>) => boolean;
}

/** Maximum length in characters of a job's value that a sandbox message quotes. Longer values are truncated. */
const maxShownLength = 80;

/**
 * Lists the settings of an exec, java or qemu task that could weaken its isolation (`user`, added capabilities, QEMU
 * arguments and emulator), so that it is placed only on nodes that allow them. Values with `${…}` are known only on the
 * client, which checks them when it starts the task.
 */
export function sandboxRequests(
  task: Pick<Task, 'Driver' | 'Config'> & Partial<Pick<Task, 'User'>>,
): SandboxRequest[] {
  const { Driver: driver, Config: config, User: user = '' } = task;
  if (driver === 'qemu')
    return [
      ...userRequests(driver, user),
      ...qemuRequests(strings(config?.['args'])),
      ...emulatorRequests(strings(config?.['emulator'])),
    ];
  if (driver !== 'exec' && driver !== 'java') return [];
  return [...userRequests(driver, user), ...capabilityRequests(driver, strings(config?.['cap_add']))];
}

function userRequests(driver: string, user: string): SandboxRequest[] {
  if (user === '' || user.includes('${')) return [];
  return [
    {
      description: `user = ${JSON.stringify(shown(user))}`,
      setting: settingForUser(shown(user)),
      advice: adviceForUser(driver, shown(user)),
      isAgentSetting: true,
      isAllowed: (attributes) => !optionDenyingUser(publishedUserPolicy(driver, attributes), user),
    },
  ];
}

/** Clients look the whole value up in /etc/passwd, so an allowlist entry does not help a group or an unknown uid. */
function adviceForUser(driver: string, user: string): string | undefined {
  if (user.includes(':'))
    return `driver ${driver} does not support user:group; name only an account, and the task gets that account's groups`;
  if (!/^[1-9]\d*$/.test(user)) return undefined;
  return (
    `remove user to run as nobody, or have the operator create an account with uid ${user} in the node's /etc/passwd ` +
    `and allow it with ${settingForUser(user)}`
  );
}

function capabilityRequests(driver: string, added: readonly string[]): SandboxRequest[] {
  const found = added.find((name) =>
    rootCapabilities.includes(name.trim().toLowerCase().replace(/^cap_/, '')),
  );
  if (found === undefined) return [];
  return [
    {
      description: `the root-equivalent cap_add = [${JSON.stringify(shown(found))}]`,
      setting: settingForUser('root'),
      isAgentSetting: true,
      isAllowed: (attributes) => allowsRoot(publishedUserPolicy(driver, attributes)),
    },
  ];
}

function qemuRequests(args: readonly string[]): SandboxRequest[] {
  if (args.length === 0 || args.some((argument) => argument.includes('${'))) return [];
  const unusual = deniedQemuArgument(args, []);
  return [
    {
      description: `the QEMU ${unusual === undefined ? 'arguments' : 'argument'} ${JSON.stringify(shown(unusual ?? args.join(' ')))}`,
      setting: 'args_allowlist = [...]',
      isAllowed: (attributes) => {
        const list = attributes[qemuArgsAttribute] ?? '*';
        return (list === 'default' ? unusual : deniedQemuArgument(args, list.split(','))) === undefined;
      },
    },
  ];
}

function emulatorRequests(emulators: readonly string[]): SandboxRequest[] {
  return emulators
    .filter((name) => name !== '' && !name.includes('${'))
    .map((name) => ({
      description: `the emulator ${JSON.stringify(shown(name))}`,
      setting: 'emulators_allowlist = [...]',
      isAllowed: (attributes) => {
        const list = attributes[qemuEmulatorsAttribute] ?? '*';
        return list === '*' || list.split(',').includes(name);
      },
    }));
}

function strings(value: unknown): string[] {
  return value === undefined || value === null ? [] : [value].flat().map(String);
}

function shown(text: string): string {
  return text.length > maxShownLength ? `${text.slice(0, maxShownLength)}…` : text;
}
