// SPDX-License-Identifier: MPL-2.0
// Starts a task of a supervised driver up to the point where the supervisor would launch it.

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { AllocatedTaskResources, LogConfig, zero } from '@serai/api';
import { nullLogger } from '#base';
import { type DriverFactory, emptyTaskSetup, type TaskPaths } from '#drivers';
import type { LaunchSpec, Supervisor } from '#supervisor';
import { VirtualClock } from '#testing';
import type { Config } from './verdicts.ts';

export interface Launch {
  readonly spec: LaunchSpec;
  /** The OCI configuration; absent for a task without a sandbox. */
  readonly oci?: {
    readonly process: {
      readonly user: { readonly uid: number };
      readonly capabilities: { readonly bounding: string[] };
    };
    readonly mounts: readonly { readonly source: string }[];
  };
}

/** The task has `local/disk.img`, `local/a,file=b.img`, and `local/link.img`, which is a link to /etc/passwd. */
export async function dryStart(factory: DriverFactory, config: Config, plugin: Config): Promise<Launch> {
  const base = realpathSync(mkdtempSync(join(tmpdir(), 'serai-options-')));
  const path = process.env['PATH'];
  try {
    const paths = makeFiles(base);
    process.env['PATH'] = join(base, 'host/bin');
    let spec: LaunchSpec | undefined;
    const supervisor = {
      forRuntime: async () => ({ helper: '/helper', cgroup: undefined }),
      launch: async (launched: LaunchSpec) => {
        spec = launched;
        return { identity: { record: {} } };
      },
    } as unknown as Supervisor;
    const driver = factory(plugin, { supervisor, clock: new VirtualClock(), log: nullLogger, coreMhz: 1000 });
    await driver.start({
      ...emptyTaskSetup,
      id: 'alloc/web/0',
      allocId: 'alloc',
      taskName: 'web',
      jobName: 'job',
      owner: { jobId: 'job', namespace: 'dev', groupName: 'web', nodeId: 'node', nodeName: 'node' },
      siblings: 0,
      userName: '',
      ports: [],
      dns: null,
      config: driver.parseConfig(config),
      paths,
      resources: zero(AllocatedTaskResources),
      logs: zero(LogConfig),
    });
    if (!spec) throw new Error('the driver launched nothing');
    const file = join(paths.stateDir, 'config.json');
    return { spec, ...(existsSync(file) ? { oci: JSON.parse(readFileSync(file, 'utf8')) } : {}) };
  } finally {
    process.env['PATH'] = path;
    rmSync(base, { recursive: true });
  }
}

function makeFiles(base: string): TaskPaths {
  const at = (path: string): string => {
    mkdirSync(join(base, path), { recursive: true });
    return join(base, path);
  };
  for (const name of ['runc', 'java', 'qemu-system-x86_64'])
    writeFileSync(join(at('host/bin'), name), `#!/bin/sh\necho 'openjdk version "17"'\n`, { mode: 0o755 });
  const localDir = at('a/web/local');
  for (const name of ['disk.img', 'a,file=b.img']) writeFileSync(join(localDir, name), '');
  symlinkSync('/etc/passwd', join(localDir, 'link.img'));
  return {
    sharedDir: at('a/alloc'),
    taskDir: at('a/web'),
    localDir,
    secretsDir: at('a/web/secrets'),
    logDir: at('a/alloc/logs'),
    stateDir: at('state'),
  };
}
