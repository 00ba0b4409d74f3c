// SPDX-License-Identifier: MPL-2.0
// Writes and reads why a volume keeps an allocation off a node. Nomad's placement metrics have room only for a string,
// which evaluations store and the CLI matches, so these texts must not change.

const endings = {
  held: 'is being moved or restored',
  elsewhere: 'is on another node',
  'has-writer': 'has a writer',
  'replica-waiting': 'waits for the data of another member',
} as const;

/** Returns the scheduler's reason for refusing a node because of the named volume. */
export const volumeRefusal = (name: string, code: keyof typeof endings): string =>
  `volume ${name} ${endings[code]}`;

/** Whether the scheduler's reason for refusing a node is the volume refusal with this code. */
export const isVolumeRefusal = (reason: string, code: keyof typeof endings): boolean =>
  reason.startsWith('volume ') && reason.endsWith(endings[code]);
