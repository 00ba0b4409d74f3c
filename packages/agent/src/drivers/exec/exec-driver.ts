// SPDX-License-Identifier: MPL-2.0
// The exec driver: runs a host binary, or one that the task brings, in its own sandbox.

import { AppError } from '#base';
import {
  type ConfigOf,
  parseDriverConfig,
  required,
  stringField,
  stringListField,
} from '../config/config-schema.ts';
import type { DriverFactory } from '../driver-factory.ts';
import { IsolatedDriver } from '../isolated/isolated-driver.ts';
import { isolationTaskFields, parseIsolationPlugin } from '../isolated/isolation-config.ts';

const name = 'exec';
/** The schema of an exec task's `config` block. */
export const fields = { command: required(stringField()), args: stringListField(), ...isolationTaskFields };
type ExecConfig = ConfigOf<typeof fields>;

/** The `exec` task driver, which runs a command in an isolated OCI container. */
export class ExecDriver extends IsolatedDriver {
  readonly name = name;

  parseConfig(config: Readonly<Record<string, unknown>>): ExecConfig {
    const parsed = parseDriverConfig(`config of driver ${name}`, fields, config);
    if (parsed.command === '')
      throw new AppError('invalid', `"command" in config of driver ${name} must not be empty`);
    this.checkIsolation(parsed);
    return parsed;
  }

  protected commandOf(config: unknown): readonly [string, ...string[]] {
    const { command, args } = config as ExecConfig;
    return [command, ...args];
  }
}

/** Creates the exec driver. */
export const execDriver: DriverFactory = (config, deps) =>
  new ExecDriver(parseIsolationPlugin(name, config), deps);
