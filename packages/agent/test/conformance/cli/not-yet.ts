// SPDX-License-Identifier: MPL-2.0
// Commands and flags that the CLI does not implement yet, with the reasons. The test fails until an implemented entry
// is removed.

/** Unimplemented commands, keyed by their leading words. */
export const commandsNotYet: Readonly<Record<string, string>> = {
  license: 'the paid edition',
  recommendation: 'the paid edition',
  'operator raft info': 'reads the files of a Raft log: Serai has none',
  'operator raft logs': 'reads the files of a Raft log: Serai has none',
  'operator raft state': 'reads the files of a Raft log: Serai has none',
  'operator snapshot state': 'prints the tables of a Raft snapshot: Serai has a format of its own',
  'operator client-state': 'reads the BoltDB file of a Nomad client: Serai has none',
};

/** Unimplemented flags, keyed as "command -flag". */
export const flagsNotYet: Readonly<Record<string, string>> = {};

/** Commands under development. Remove an entry once its command exists. */
export const underWay: Readonly<Record<string, string>> = {};
