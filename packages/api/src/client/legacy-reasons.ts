// SPDX-License-Identifier: MPL-2.0
// Recognizes the HTTP errors of agents before 0.6.0, which send no reason code.

/** The text that identifies each reason. The CLIs of those releases match it too, so the messages must keep it. */
export const legacyReasonTexts = {
  'label-revoked': /was revoked; use another label/,
  'secret-in-use': /belongs to a token already/,
} as const;
