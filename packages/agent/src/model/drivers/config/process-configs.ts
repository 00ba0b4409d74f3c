// SPDX-License-Identifier: MPL-2.0
// The task `config` blocks of the drivers that run a command of the host: exec, java and raw_exec. Pure.

import { capabilitiesField } from './capabilities.ts';
import {
  type ConfigField,
  type ConfigOf,
  type ConfigProblem,
  checkedField,
  intField,
  quoteConfigValue,
  required,
  stringField,
  stringListField,
  type TaskConfigSchema,
} from './config-schema.ts';

/** A task's `work_dir`: an absolute path, or '' for the task directory. */
const workDirField: ConfigField<string> = {
  ...stringField(),
  expects: 'an absolute path',
  read: (value) => (typeof value === 'string' && (value === '' || value.startsWith('/')) ? value : undefined),
};

const commandField = (driver: string): ConfigField<string> =>
  checkedField(required(stringField()), (command) =>
    command === '' ? `"command" in config of driver ${driver} must not be empty` : undefined,
  );

/**
 * Declares the `pid_mode` or `ipc_mode` field, "private" or "host", of the exec or java driver's `config` block.
 * `label` names the key in messages. Without a fallback, the value may be empty.
 */
export function namespaceModeField(label: string, fallback = ''): ConfigField<string> {
  return checkedField(stringField(fallback), (mode) =>
    ['private', 'host', fallback].includes(mode)
      ? undefined
      : `${label} must be "private" or "host", not ${quoteConfigValue(mode)}`,
  );
}

const isolationFields = (driver: string) => ({
  pid_mode: namespaceModeField(`"pid_mode" in config of driver ${driver}`),
  ipc_mode: namespaceModeField(`"ipc_mode" in config of driver ${driver}`),
  cap_add: capabilitiesField('"cap_add"'),
  cap_drop: capabilitiesField('"cap_drop"'),
  work_dir: workDirField,
});

/**
 * The process isolation settings, such as `pid_mode` and `cap_add`, that the `config` blocks of exec and java tasks
 * share.
 */
export type IsolationConfig = ConfigOf<ReturnType<typeof isolationFields>>;

/** Warns about arguments that only a shell would interpret. */
function shellOperators({ command, args }: { command: string; args: readonly string[] }): ConfigProblem[] {
  const at = args.findIndex((arg) => /^(&&|\|\|?|>>?|2>&1)$/.test(arg));
  // These pass their arguments on to a shell.
  if (at < 0 || /(^|\/)(ssh|watch)$/.test(command)) return [];
  const message = `no shell runs the command, so ${quoteConfigValue(command)} gets ${quoteConfigValue(args[at] ?? '')} as an argument: use command = "/bin/sh" and args = ["-c", "…"]`;
  return [{ path: ['args', at], message, isWarning: true }];
}

const execFields = { command: commandField('exec'), args: stringListField(), ...isolationFields('exec') };
/** The schema of an exec task's `config` block. */
export const execTaskSchema: TaskConfigSchema<typeof execFields> = {
  driver: 'exec',
  fields: execFields,
  combinations: shellOperators,
};
/** An exec task's parsed `config` block. */
export type ExecConfig = ConfigOf<typeof execFields>;

const javaFields = {
  class: stringField(),
  class_path: stringField(),
  jar_path: stringField(),
  jvm_options: stringListField(),
  args: stringListField(),
  ...isolationFields('java'),
};
/** The schema of a java task's `config` block. */
export const javaTaskSchema: TaskConfigSchema<typeof javaFields> = {
  driver: 'java',
  fields: javaFields,
  combinations: (config) =>
    config.jar_path === '' && config.class === ''
      ? [{ path: [], message: 'config of driver java needs "jar_path" or "class"' }]
      : [],
};
/** A java task's parsed `config` block. */
export type JavaConfig = ConfigOf<typeof javaFields>;

const rawExecFields = {
  command: commandField('raw_exec'),
  args: stringListField(),
  work_dir: workDirField,
  /** Patterns of the names of environment variables that the task does not get. */
  denied_envvars: stringListField(),
  oom_score_adj: intField({ min: 0, max: 1000, fallback: 0 }),
};
/** The schema of a raw_exec task's `config` block. */
export const rawExecTaskSchema: TaskConfigSchema<typeof rawExecFields> = {
  driver: 'raw_exec',
  fields: rawExecFields,
  combinations: shellOperators,
};
/** A raw_exec task's parsed `config` block. */
export type RawExecConfig = ConfigOf<typeof rawExecFields>;
