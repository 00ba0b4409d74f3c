// SPDX-License-Identifier: MPL-2.0
// Tests whether containers work on this host by creating one. A root agent may itself be in a container, and not every
// runtime supports every cgroup layout.

import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { AppError } from '#base';
import type { Supervisor } from '#supervisor';
import { lastRuntimeError, prepareContainer } from './container-runtime.ts';
import { helperPath, ociConfig } from './oci-config.ts';
import { compileSeccompFilter } from './seccomp/call-filter.ts';

const nobody = { uid: 65_534, gid: 65_534, groups: [] };
const limits = {
  cpuShares: 100,
  cores: [],
  memoryBytes: 64 * 1024 * 1024,
  memoryReservationBytes: 0,
  processes: 10,
  noSwap: false,
};

/** Starts a throwaway container to test that the OCI runtime works here. @throws AppError with the runtime's message */
export async function tryContainer(
  supervisor: Supervisor,
  { runtime, noPivotRoot }: { readonly runtime: string; readonly noPivotRoot: boolean },
): Promise<void> {
  const base = await mkdtemp(join(tmpdir(), 'serai-probe-'));
  const rootDir = join(base, 'root');
  const stateDir = join(base, 'state');
  const label = basename(base);
  try {
    await Promise.all([mkdir(rootDir), mkdir(stateDir)]);
    const { helper, cgroup } = await supervisor.forRuntime(label);
    const seccompFilter = compileSeccompFilter([], process.arch);
    const config = ociConfig({
      rootDir,
      helper,
      user: nobody,
      capabilities: [],
      mounts: [],
      masked: [],
      devices: [],
      network: null,
      hostPids: false,
      hostIpc: false,
      cgroup: cgroup?.name,
      limits,
      seccompFilter,
    });
    const container = await prepareContainer(stateDir, { runtime, config, seccompFilter, noPivotRoot });
    // The helper always exists, and exits immediately without a specification.
    const program = { command: helperPath, args: ['probe'], env: {}, workDir: '/' };
    const task = await supervisor.launch({
      stateDir,
      label,
      ...program,
      cgroup: label,
      container,
      seccompFilter,
    });
    await task.wait();
    await supervisor.forget(task);
  } catch (error) {
    const reason = (await lastRuntimeError(stateDir)) || AppError.from(error).message;
    const hint = basename(runtime) === 'runc' ? '' : '; runc may work: install it (apt install runc)';
    throw new AppError('unavailable', `${runtime} can't create containers on this host: ${reason}${hint}`, {
      cause: error,
    });
  } finally {
    await rm(base, { recursive: true, force: true, maxRetries: 10 });
  }
}
