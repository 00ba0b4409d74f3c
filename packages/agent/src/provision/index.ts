// SPDX-License-Identifier: MPL-2.0
// Sets up, upgrades and resets Debian and Ubuntu machines over SSH, with the package, "serai up" and "serai join". Nothing is stored
// between runs: each inspects the hosts and does what is left. Must not know about flags or terminals.

export { addMachines } from './add.ts';
export { findBreaks } from './breaks.ts';
export type { Cluster, Machine, Members, Session } from './dependencies.ts';
export { forEachMachine, inspect } from './inspect.ts';
export { isSameMachine, resetMachine, resetProblem } from './remove.ts';
export { SshHost } from './ssh.ts';
export { planUpgrade, upgradeMachines } from './upgrade.ts';
export { releaseOf } from './versions.ts';
