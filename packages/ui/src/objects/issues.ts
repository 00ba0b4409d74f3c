// SPDX-License-Identifier: MPL-2.0
// How pages show the servers' issues.

import type { AttentionItem } from '@serai/api';
import type { Tone } from '../design/index.ts';

const tones: Readonly<Record<string, Tone>> = { high: 'bad', medium: 'warn', low: 'busy' };

/** Returns the color of an issue. */
export const issueTone = ({ Severity }: AttentionItem): Tone => tones[Severity] ?? 'warn';

/** Whether an issue reports an event, whose time reads "17 s ago", instead of a state that has lasted "for 17 s". */
export const isEventIssue = ({ Kind }: AttentionItem): boolean => eventKinds.includes(Kind);

const eventKinds = [
  'deployment-rolled-back',
  'evaluation-failed',
  'job-failed',
  'job-incomplete',
  'operation-failed',
  'operation-not-undone',
  'scheduled-run-failed',
];
