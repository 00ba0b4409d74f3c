// SPDX-License-Identifier: MPL-2.0
// Task supervision: keeps task processes running and records their exit status while no agent runs. One small native
// helper per task (native/supervisor.c) owns the process. The classes here start helpers, reattach to them and
// communicate with them. Handles processes, users, log files and cgroups. Must not know about jobs, allocations or
// drivers.

export * from './datagram-socket.ts';
export * from './helper-binary.ts';
export * from './identity.ts';
export { hasSocketKeeper, KeeperDirectory } from './keeper/keeper-directory.ts';
export * from './keeper/kept-process.ts';
export * from './keeper/kept-worker-runtime.ts';
export { type SocketGrant, socketGrantName } from './keeper/protocol.ts';
export { openSharedMemory, type SharedMemory } from './keeper/shared-memory.ts';
export * from './log-times.ts';
export {
  type AdoptedTask,
  findExecutorChild,
  findNomadHelper,
  findProcess,
  killNomadProcess,
  type NomadProcess,
  signalNomadProcess,
  superviseAdoptedTasks,
} from './migrate/adopter.ts';
export { type PluginCall, type PluginResult, runPlugin } from './run-plugin.ts';
export * from './session.ts';
export * from './spec.ts';
export * from './supervised-task.ts';
export * from './supervisor.ts';
export * from './system/cgroup.ts';
export type { CgroupMemoryUsage, CgroupUsage } from './system/cgroup-usage.ts';
export { raiseCpuPriority } from './system/cpu-priority.ts';
export {
  descendantsOf,
  isRunning,
  processesOfSession,
  readBootId,
  readName,
  readStat,
} from './system/proc.ts';
export { hasTaskUnit, taskUnit } from './system/task-unit.ts';
export type { ProcessUsage, TreeUsage } from './system/usage.ts';
