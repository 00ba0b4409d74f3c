// SPDX-License-Identifier: MPL-2.0
// Lets containers on Docker's default network reach the node's DNS proxy on hosts that drop incoming traffic by default,
// as ufw does. The proxy itself responds only to the addresses of tasks.

import type { RunHostCommand } from '../host-command.ts';
import { protocolsOf } from './bridge-traffic.ts';

/**
 * Adds or removes the iptables rules that let containers reach the node's DNS proxy at a bridge's gateway address, on
 * hosts that drop incoming traffic. Without iptables it does nothing.
 */
export async function setDnsInput(run: RunHostCommand, gateway: string, isOpen: boolean): Promise<void> {
  for (const protocol of protocolsOf()) {
    const rule = ['INPUT', '-d', gateway, '-p', protocol, '--dport', '53'];
    const iptables = async (verb: string): Promise<boolean> => {
      const args = ['-w', '5', verb, ...rule, '-m', 'comment', '--comment', 'serai-task-dns', '-j', 'ACCEPT'];
      const result = await run({ file: 'iptables', args }).catch(() => undefined);
      return result?.exitCode === 0;
    };
    if (!isOpen) await iptables('-D');
    else if (!(await iptables('-C'))) await iptables('-I');
  }
}
