// SPDX-License-Identifier: MPL-2.0

import type { SealingKeyOptions } from '#secrets';

/** Says how to rotate the sealing key, which depends on where the server gets it. */
export function sealingKeyAdvice(wrapping: SealingKeyOptions): string {
  const rotate = 'serai operator root keyring rotate -full';
  if (wrapping.kind === 'file') return `${rotate} -sealing-key`;
  if (wrapping.kind === 'transit') return `rotate it in Vault, then ${rotate}`;
  return wrapping.isCredential
    ? `replace each server's systemd credential as in docs/security/hardening.md#protect-a-servers-disk, then ${rotate}`
    : `restart with SERAI_SEALING_KEY=<new>,<old>, then ${rotate}`;
}
