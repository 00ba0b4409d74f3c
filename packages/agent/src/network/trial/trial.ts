// SPDX-License-Identifier: MPL-2.0
// Tries a connection from a task's network. A process of its own does so, since Node can't change its network namespace.

import { fileURLToPath } from 'node:url';
import { type ClientNetwork_Try, decode, NetworkTrial, type RequestOf } from '@serai/api';
import { AppError, installPaths } from '#base';
import { runHostCommand, summarizeOutput } from '../host-command.ts';

/** Milliseconds after which the process of a trial is killed. The servers have stopped waiting by then. */
const lifetimeMs = 6_000;

/** What the process of a trial reads from its standard input. */
export interface TrialInput {
  readonly request: RequestOf<typeof ClientNetwork_Try>;
  /** The paths of the task's files, or '' if it has the host's. */
  readonly hosts: string;
  readonly resolvConf: string;
}

/** Resolves a name and connects from a network namespace, or from the host's. @throws AppError if it can't try */
export async function tryConnection(netns: string | undefined, input: TrialInput): Promise<NetworkTrial> {
  const entry = fileURLToPath(installPaths.worker('network/trial/trial-worker'));
  const command = netns
    ? { file: 'nsenter', args: [`--net=${netns}`, process.execPath, entry] }
    : { file: process.execPath, args: [entry] };
  const { stdout, stderr } = await runHostCommand({
    ...command,
    input: JSON.stringify(input),
    timeoutMs: lifetimeMs,
  });
  if (stdout === '')
    throw new AppError('internal', `the trial failed: ${summarizeOutput(stderr) || 'it timed out'}`);
  return decode(NetworkTrial, JSON.parse(stdout));
}
