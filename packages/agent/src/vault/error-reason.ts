// SPDX-License-Identifier: MPL-2.0
// Vault has no error codes, so this is the one place that searches the text of its errors.

import { AppError } from '#base';

const reasonTexts = {
  'unknown-key': /signature|no known key/,
  'unknown-accessor': /invalid accessor/,
  'invalid-token': /invalid token/,
  'login-not-set-up': /could not be found|missing client token|could not load conf/,
} as const;

/** Whether a request to Vault failed for the given reason. */
export const hasVaultReason = (error: unknown, reason: keyof typeof reasonTexts): boolean =>
  reasonTexts[reason].test(AppError.from(error).message);
