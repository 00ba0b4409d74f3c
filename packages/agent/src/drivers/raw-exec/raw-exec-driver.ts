// SPDX-License-Identifier: MPL-2.0
// The raw_exec driver: runs a command under a supervisor, without isolation. It is opt-in, since a job can then do
// anything that the task's user can.

import { featureAttribute } from '@serai/api';
import { matchesAnyGlob } from '#base';
import {
  boolField,
  parseDriverConfig,
  parseTaskConfig,
  type RawExecConfig,
  rawExecTaskSchema,
  stringListField,
} from '#model';
import type { DriverCapabilities, TaskExec, TaskStart } from '../contract.ts';
import type { DriverDependencies, DriverFactory } from '../driver-factory.ts';
import { findCommand } from '../supervised/command-path.ts';
import { checkDeniedIds, type DeniedIds, deniedIdFields } from '../supervised/denied-ids.ts';
import {
  accountEnv,
  type ExecProcessSpec,
  type ExecTarget,
  SupervisedDriver,
  type SupervisedOptions,
  type TaskProcess,
} from '../supervised/supervised-driver.ts';
import { confinedView } from './confined-view.ts';

const name = 'raw_exec';
const pluginFields = {
  enabled: boolField(),
  no_cgroups: boolField(),
  denied_envvars: stringListField(),
  ...deniedIdFields,
};

type Restrictions = DeniedIds & { readonly denied_envvars: readonly string[] };

/** The task driver that runs a command without isolation. */
export class RawExecDriver extends SupervisedDriver {
  readonly name = name;
  readonly capabilities: DriverCapabilities = {
    sendSignals: true,
    exec: true,
    fsIsolation: 'none',
    mounts: false,
    networks: true,
  };

  readonly #denied: Restrictions | undefined;

  constructor(options: SupervisedOptions & { readonly denied?: Restrictions }, deps: DriverDependencies) {
    super(options, deps);
    this.#denied = options.denied;
  }

  parseConfig(config: Readonly<Record<string, unknown>>): RawExecConfig {
    return parseTaskConfig(rawExecTaskSchema, config);
  }

  protected override async detect(): Promise<Readonly<Record<string, string>>> {
    return process.getuid?.() === 0 ? featureAttribute('confinedRawExec') : {};
  }

  override checkAllowed(task: TaskStart, options: { readonly withoutHostAccess: boolean }): void {
    super.checkAllowed(task, options);
    if (this.#denied) checkDeniedIds(this.#denied, task.user ?? agentUser());
  }

  protected override async processOf(task: TaskStart, cgroup: string): Promise<TaskProcess> {
    if (this.#denied) checkDeniedIds(this.#denied, task.user ?? agentUser());
    const program = await super.processOf(task, cgroup);
    const { work_dir, denied_envvars, oom_score_adj } = task.config as RawExecConfig;
    const env = Object.entries({ ...accountEnv(task.user), ...task.env }).filter(
      ([key]) =>
        !matchesAnyGlob(denied_envvars, key) && !matchesAnyGlob(this.#denied?.denied_envvars ?? [], key),
    );
    // choom sets the score before it executes the command, so that every child inherits it.
    const adjusted = oom_score_adj > 0 && {
      command: await findCommand('/usr/bin/choom', { ...task.paths, env: {} }),
      args: [
        'choom',
        '-n',
        String(oom_score_adj),
        '--',
        ...[program.command].flat(),
        ...program.args.slice(1),
      ],
    };
    return {
      ...program,
      ...adjusted,
      env: Object.fromEntries(env),
      workDir: work_dir || program.workDir,
      view: confinedView(task, task.paths.stateDir),
    };
  }

  protected override async execProcessOf(request: TaskExec, task: ExecTarget): Promise<ExecProcessSpec> {
    return { ...(await super.execProcessOf(request, task)), view: confinedView(request, task.stateDir) };
  }

  protected commandOf(config: unknown): readonly [string, ...string[]] {
    const { command, args } = config as RawExecConfig;
    return [command, ...args];
  }
}

/** The IDs that a task without a `user` inherits. */
function agentUser(): { uid: number; gid: number; groups: number[] } {
  return { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0, groups: process.getgroups?.() ?? [] };
}

/** Creates the raw_exec driver. */
export const rawExecDriver: DriverFactory = (config, deps) => {
  const { enabled, no_cgroups, ...denied } = parseDriverConfig(
    `config of plugin ${name}`,
    pluginFields,
    config,
  );
  return new RawExecDriver({ enabled, noCgroups: no_cgroups, denied }, deps);
};
