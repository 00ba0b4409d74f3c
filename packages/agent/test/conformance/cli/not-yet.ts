// SPDX-License-Identifier: MPL-2.0
// What the command line does not have yet, and why. A row that came true has to go: the test says so.

/** Commands by their first words. */
export const commandsNotYet: Readonly<Record<string, string>> = {
  license: 'the paid edition',
  recommendation: 'the paid edition',
  'operator raft info': 'reads the files of a Raft log: Serai has none',
  'operator raft logs': 'reads the files of a Raft log: Serai has none',
  'operator raft state': 'reads the files of a Raft log: Serai has none',
  'operator snapshot state': 'prints the tables of a Raft snapshot: Serai has a format of its own',
  'operator client-state': 'reads the BoltDB file of a Nomad client: Serai has none',
};

/** Single flags, as "command -flag". */
export const flagsNotYet: Readonly<Record<string, string>> = {};

/** Being written at this moment; a row goes when its command is there. */
export const underWay: Readonly<Record<string, string>> = {};
