// SPDX-License-Identifier: MPL-2.0
// Installs, enables and starts serai.service for the agent of a data directory.

import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type Clock, makeDurableDirectory, readBuildInfo, syncDirectory, writeFileAtomic } from '#base';
import { type DataDirLayout, dataDirLayout } from '../layout.ts';
import type { StartedProcess } from '../process/launch.ts';
import { processIdentity } from '../process/process-identity.ts';
import {
  describeBootStart,
  type InstalledService,
  type ServiceEnvironment,
  serviceObstacle,
  variableIn,
  withVariables,
} from './plan.ts';
import { hasSystemd, outputOf, systemctl, unitProperties } from './systemd.ts';
import {
  agentUnit,
  dataDirDropIn,
  operatorEnvironmentFile,
  secretEnvironmentFile,
  storedEnvironmentFile,
  unitFiles,
} from './units.ts';

const unitDirectory = '/etc/systemd/system';
const dropInFile = join(unitDirectory, `${agentUnit}.d/10-serai-up.conf`);
/** The first line of the unit files that "serai up" may replace. */
const generatedMark =
  '# Written by "serai up", which replaces this file. Use "systemctl edit" for your changes.\n';

const textOf = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');
const realPathOf = (path: string): string => (existsSync(path) ? realpathSync(path) : path);

/** Returns the names of the secret variables that the agent's unit has now, but not after the next boot. */
export function secretsLostAtBoot(): string[] {
  const ofOperator = textOf(operatorEnvironmentFile);
  const names = textOf(secretEnvironmentFile).match(/^\w+(?==")/gm) ?? [];
  return names.filter((name) => variableIn(ofOperator, name) === undefined);
}

/** serai.service, as the way to run the agent of one data directory. */
export class AgentService {
  readonly #layout: DataDirLayout;
  readonly #program: string;
  /** Whether the units come from a package or the operator. */
  readonly #hasUnits: boolean;
  #wasEnabled = true;

  private constructor(layout: DataDirLayout, program: string, hasUnits: boolean) {
    this.#layout = layout;
    this.#program = program;
    this.#hasUnits = hasUnits;
  }

  /** Returns the service for a data directory, or the reason why its agent can't start at boot. */
  static async find(layout: DataDirLayout, program: string): Promise<AgentService | string> {
    const facts = {
      dataDir: layout.dataDir,
      isRoot: process.getuid?.() === 0,
      hasSystemd: hasSystemd(),
      installed: readBuildInfo().installed,
    };
    const canAsk = facts.isRoot && facts.hasSystemd;
    const isGenerated = canAsk && textOf(join(unitDirectory, agentUnit)).startsWith(generatedMark);
    const service = canAsk ? await readInstalledService(program, isGenerated) : undefined;
    return (
      serviceObstacle({ ...facts, service }) ?? new AgentService(layout, program, !!service && !isGenerated)
    );
  }

  /** Makes the service start at boot. Returns a description of that for the operator. */
  async enable({ stored, secret }: ServiceEnvironment): Promise<string> {
    const { dataDir } = this.#layout;
    const units = Object.entries(unitFiles(this.#program))
      .filter(
        ([name]) => !this.#hasUnits || (name !== agentUnit && !existsSync(`/usr/lib/systemd/system/${name}`)),
      )
      .map(([name, text]) => [join(unitDirectory, name), text] as const);
    const changed = [...units, [dropInFile, dataDirDropIn(dataDir)] as const].filter(
      ([path, text]) => textOf(path) !== generatedMark + text,
    );
    await makeDurableDirectory(join(dropInFile, '..'), 0o755);
    for (const [path, text] of changed) await writeFileAtomic(path, generatedMark + text, { mode: 0o644 });
    await writeFileAtomic(storedEnvironmentFile, withVariables(textOf(storedEnvironmentFile), stored));
    await writeFileAtomic(secretEnvironmentFile, withVariables(textOf(secretEnvironmentFile), secret));
    this.#wasEnabled = (await unitProperties(agentUnit, ['UnitFileState']))['UnitFileState'] === 'enabled';
    // This also reloads the units.
    if (!this.#wasEnabled) await systemctl('enable', agentUnit);
    else if (changed.length > 0) await systemctl('daemon-reload');
    // A power cut must not lose the link that systemctl has made.
    await syncDirectory(join(unitDirectory, 'multi-user.target.wants'));
    return describeBootStart(secretsLostAtBoot());
  }

  /** Starts the service, unless it is running, and returns its agent. */
  async start(clock: Clock): Promise<StartedProcess> {
    await systemctl('start', agentUnit);
    const pid = Number((await unitProperties(agentUnit, ['ExecMainPID']))['ExecMainPID']);
    const identity = processIdentity(pid);
    return {
      pid,
      writesPidFile: true,
      ending: () => (identity && processIdentity(pid) === identity ? undefined : `in ${agentUnit}`),
      pause: (ms) => clock.sleep(ms),
      output: () => outputOf(pid),
      release: () => {},
      stop: async () => {
        await systemctl('stop', agentUnit);
        if (!this.#wasEnabled) await this.disable();
      },
    };
  }

  /** Keeps the service from starting at boot, and from restarting an agent that has just failed. */
  async disable(): Promise<void> {
    const { ActiveState } = await unitProperties(agentUnit, ['ActiveState']);
    if (ActiveState !== 'inactive') await systemctl('stop', agentUnit);
    for (const path of [dropInFile, storedEnvironmentFile, secretEnvironmentFile])
      await rm(path, { force: true });
    await systemctl('disable', agentUnit);
  }
}

async function readInstalledService(
  program: string,
  isGenerated: boolean,
): Promise<InstalledService | undefined> {
  const unit = await unitProperties(agentUnit, ['LoadState', 'ExecStart', 'Environment']);
  if (unit['LoadState'] === 'not-found') return undefined;
  const [, path = '', argv = ''] = /^\{ path=(.*?) ; argv\[\]=(.*?) ; /.exec(unit['ExecStart'] ?? '') ?? [];
  const written = argv.slice(path.length).trim();
  const ofOperator = variableIn(textOf(operatorEnvironmentFile), 'SERAI_ARGS');
  const ofUnit = /"SERAI_ARGS=([^"]*)"/.exec(unit['Environment'] ?? '')?.[1];
  const args = written === '$SERAI_ARGS' ? (ofOperator ?? ofUnit ?? '') : written;
  const [, dataDir] = /^up -foreground -data-dir=(\S+)$/.exec(args) ?? [];
  const isAdjustable = written === '$SERAI_ARGS' && ofOperator === undefined;
  return {
    isMasked: unit['LoadState'] === 'masked',
    runsThisProgram: isGenerated || realPathOf(path) === realPathOf(program),
    args,
    isUnused: isAdjustable && dataDir !== undefined && !existsSync(dataDirLayout(dataDir).configFile),
  };
}
