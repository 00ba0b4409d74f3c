// SPDX-License-Identifier: MPL-2.0

/**
 * Replaces the umask that an agent inherits from its caller with 022. A stricter one would lock tasks out of their
 * sandbox, and a looser one would let local users change the agent's files. Private files get explicit modes.
 */
export function useStandardUmask(): void {
  process.umask(0o022);
}
