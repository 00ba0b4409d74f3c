// SPDX-License-Identifier: MPL-2.0
// Reboots the machine. Only the main process of the agent's systemd unit may, so an agent that a shell or a test has
// started never reboots its host.

import { AppError } from '#base';
import { secretsLostAtBoot } from './service.ts';
import {
  hasSystemd,
  isMachineShuttingDown,
  listInhibitors,
  shutdownInhibitor,
  systemctl,
  unitProperties,
} from './systemd.ts';
import { agentUnit, operatorEnvironmentFile, secretEnvironmentFile } from './units.ts';

interface AgentProcess {
  readonly pid: number;
  readonly uid: number | undefined;
  /** What systemd has put into `INVOCATION_ID`. Unlike a PID, it is unique across PID namespaces. */
  readonly invocationId: string | undefined;
}

/** Returns why a process may not reboot its machine, given the properties of the agent's unit, or ''. */
export function rebootObstacle(
  own: AgentProcess,
  unit: Readonly<Record<string, string>>,
  lostSecrets: readonly string[] = [],
): string {
  if (own.uid !== 0) return 'its agent does not run as root';
  if (!own.invocationId || unit['InvocationID'] !== own.invocationId || unit['MainPID'] !== String(own.pid))
    return `its agent does not run as the systemd unit ${agentUnit}`;
  if (unit['UnitFileState'] !== 'enabled')
    return `its agent would not start again: run "systemctl enable ${agentUnit}" there`;
  if (lostSecrets.length > 0)
    return `its agent would lose ${lostSecrets.join(', ')}: add what it needs to ${operatorEnvironmentFile} there, and delete ${secretEnvironmentFile}`;
  return '';
}

/** Reboots the machine of this agent through systemd. */
export class SystemdRebooter {
  /** Whether this agent has asked for a reboot. */
  isRebooting = false;

  async obstacle(): Promise<string> {
    const own = { pid: process.pid, uid: process.getuid?.(), invocationId: process.env['INVOCATION_ID'] };
    if (own.uid !== 0 || !own.invocationId || !hasSystemd()) return rebootObstacle(own, {});
    return await unitProperties(agentUnit, ['MainPID', 'InvocationID', 'UnitFileState']).then(
      (unit) => rebootObstacle(own, unit, secretsLostAtBoot()),
      (error: unknown) => AppError.from(error).message,
    );
  }

  /** @throws AppError while a program such as apt blocks the reboot, so that the leader asks again */
  async reboot(): Promise<string> {
    if (this.isRebooting) return '';
    const obstacle = await this.obstacle();
    if (obstacle) return obstacle;
    const inhibitor = shutdownInhibitor(await listInhibitors());
    if (inhibitor) throw new AppError('conflict', inhibitor);

    this.isRebooting = true;
    try {
      await systemctl('reboot');
    } catch (error) {
      // The shutdown can cut systemctl off before it has its reply.
      this.isRebooting = await isMachineShuttingDown();
      if (!this.isRebooting) return AppError.from(error).message;
    }
    return '';
  }
}
