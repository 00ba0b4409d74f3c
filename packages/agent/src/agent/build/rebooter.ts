// SPDX-License-Identifier: MPL-2.0

import { readBootId } from '#supervisor';

/** Reboots the agent's machine. Only the process that owns the agent can provide it. */
export interface Rebooter {
  /** Returns why the machine can't be rebooted, or ''. */
  obstacle(): Promise<string>;
  /** Begins the reboot. Returns why it could not, or ''. */
  reboot(): Promise<string>;
}

const refuse = async (): Promise<string> => 'its agent is part of another program';

/** The rebooter of an agent that was given none. */
export const noRebooter: Rebooter = { obstacle: refuse, reboot: refuse };

/** Reboots unless the machine has booted again since `bootId`, so that the leader can repeat its request. */
export const rebootOnce = async (rebooter: Rebooter, bootId: string): Promise<string> =>
  bootId === readBootId() ? await rebooter.reboot() : '';
