// SPDX-License-Identifier: MPL-2.0
// Deletes tracked UDP flows when published ports change. The kernel applies NAT rules only to the first packet of a flow,
// so a peer that keeps sending from one socket would otherwise never reach the allocation that replaces another.

import { isIP } from 'node:net';
import { AppError, type Logger } from '#base';
import type { RunHostCommand } from '../host-command.ts';
import type { IpFamily, PublishedPort } from './bridge-traffic.ts';

/** Deletes stale UDP conntrack entries when published ports change. */
export class UdpFlows {
  readonly #run: RunHostCommand;
  readonly #log: Logger;
  #hasWarned = false;

  constructor(deps: { readonly run: RunHostCommand; readonly log: Logger }) {
    this.#run = deps.run;
    this.#log = deps.log;
  }

  /** Deletes the flows to ports that were just published. */
  async resetPorts(family: IpFamily, ports: readonly PublishedPort[]): Promise<void> {
    for (const { hostAddress, hostPort } of ports) {
      const address = hostAddress === '' ? [] : ['--orig-dst', hostAddress];
      await this.#delete(family, [...address, '--orig-port-dst', String(hostPort)]);
    }
  }

  /** Deletes the flows that an allocation opened itself; its peers' packets would count as replies to them. */
  async resetSource(address: string): Promise<void> {
    await this.#delete(isIP(address) === 4 ? 'ipv4' : 'ipv6', ['--orig-src', address]);
  }

  /** Deletes the flows that a service address has balanced to an instance that is no longer ready. */
  async resetBackend(address: string): Promise<void> {
    await this.#delete('ipv4', ['--reply-src', address]);
  }

  async #delete(family: IpFamily, filter: readonly string[]): Promise<void> {
    try {
      // The exit code is ignored: it is 1 when nothing matched.
      await this.#run({ file: 'conntrack', args: ['-D', '-f', family, '-p', 'udp', ...filter] });
    } catch (error) {
      if (this.#hasWarned) return;
      this.#hasWarned = true;
      this.#log.warn('UDP peers may not reach a replaced allocation; install the package conntrack', {
        reason: AppError.from(error).message,
      });
    }
  }
}
