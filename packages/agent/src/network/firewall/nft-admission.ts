// SPDX-License-Identifier: MPL-2.0
// Admits tasks in the operator's own nftables chains. Pure. A packet must pass every table, so an accept in the agent's
// table can't override a drop policy in another.

import { createHash } from 'node:crypto';
import {
  areBeforeDefault,
  deniesByDefault,
  firstDefaultRule,
  type HostChain,
  isOperatorChain,
} from './host-rules.ts';
import { interfaceMatches, nftPortMatch } from './nft-rules.ts';
import type { TaskAccess } from './task-access.ts';

/**
 * Returns the nftables script that brings an agent's rules up to date in each of the operator's chains that deny by
 * default, or '' if they are. A comment marks the rules with `owner` and a hash of their text.
 */
export function nftAdmissionInput(
  chains: readonly HostChain[],
  of: { readonly owner: string; readonly access: readonly TaskAccess[]; readonly hasIptables: boolean },
): string {
  const mark = `comment "serai_${of.owner} `;
  const lines = chains
    .filter((chain) => chain.hook !== '' && isOperatorChain(chain, of.hasIptables))
    .flatMap((chain) => {
      const wanted = deniesByDefault(chains, chain) ? admissionRules(chain, of.access) : [];
      const comment = `${mark}${createHash('sha256').update(wanted.join()).digest('hex').slice(0, 8)}"`;
      const present = chain.rules.filter(({ text }) => text.includes(mark));
      const isCurrent =
        present.length === wanted.length && present.every(({ text }) => text.endsWith(comment));
      if (isCurrent && areBeforeDefault(chains, chain, present)) return [];
      const where = `rule ${chain.table} ${chain.name}`;
      const end = firstDefaultRule(chains, chain);
      const add = end ? `insert ${where} position ${end.handle}` : `add ${where}`;
      return [
        ...present.map(({ handle }) => `delete ${where} handle ${handle}`),
        ...wanted.map((rule) => `${add} ${rule} ${comment}`),
      ];
    });
  return lines.map((line) => `${line}\n`).join('');
}

function admissionRules({ table, hook }: HostChain, all: readonly TaskAccess[]): string[] {
  const rules = all
    .filter(({ family }) => !table.startsWith(family === 'ipv4' ? 'ip6 ' : 'ip '))
    .flatMap(({ family, interfaces, resolvers, ports, cluster }) => {
      const bridges = interfaceMatches(interfaces);
      // Connections from other machines to published ports stay the operator's decision.
      if (hook === 'forward')
        return [
          ...bridges.flatMap((each) => [
            `iifname ${each} accept`,
            `oifname ${each} ct state established,related accept`,
          ]),
          ...(cluster?.interfaces ?? []).map((name) => `iifname "${name}" accept`),
        ];
      return [
        ...resolvers.map((hostAddress) => `${nftPortMatch(family, { hostAddress, hostPort: 53 })} accept`),
        ...ports.flatMap((port) =>
          bridges.map((each) => `iifname ${each} ${nftPortMatch(family, port)} accept`),
        ),
        ...(cluster?.port ? [`udp dport ${cluster.port} accept`] : []),
      ];
    });
  return [...new Set(rules)];
}
