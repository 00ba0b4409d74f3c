// SPDX-License-Identifier: MPL-2.0
// The status label of a Git source's commit.

import { type GitCommit, isGitCommitOpen } from '@serai/api';
import type { Tone } from '../design/index.ts';
import { gitSourceStrings as strings } from '../strings/git-sources.ts';

const tones: Readonly<Record<string, Tone>> = { released: 'good', failed: 'bad', blocked: 'warn' };

/** Returns the badge for a commit's state. */
export const gitCommitBadge = (commit: GitCommit): { readonly tone: Tone; readonly label: string } => ({
  tone: tones[commit.State] ?? (isGitCommitOpen(commit) ? 'busy' : 'off'),
  label: strings.commitStates[commit.State] ?? commit.State,
});
