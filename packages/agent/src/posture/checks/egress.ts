// SPDX-License-Identifier: MPL-2.0
// Checks of the namespaces' outbound rules.

import { egressOf } from '@serai/api';
import type { SecurityCheck, SecurityNote } from '../check.ts';

/** The security check for jobs whose outbound rules have no effect. */
export const egressCheck: SecurityCheck = {
  id: 'egress-unenforced',
  severity: 'medium',
  title: 'Outbound rules are enforced for the jobs that must obey them',
  why: "such a task reaches its node's services, private networks and the cloud's metadata service",
  find: ({ unenforcedEgress = [] }) =>
    unenforcedEgress.map(({ namespace, job, node, reason }) => ({
      where: `job ${job} in namespace ${namespace}`,
      what: `its outbound rules are not enforced on ${node}: ${reason}`,
      fix: `use network { mode = "cluster" }, and upgrade the node. To refuse such jobs and nodes: serai namespace egress -confined-only=false ${namespace}`,
    })),
};

/** The note that lists the broad grants, which the namespace `default` starts with and an upgrade adds. */
export const egressGrantsNote: SecurityNote = {
  id: 'egress-grants',
  title: 'Namespaces whose tasks reach all private networks or the nodes',
  why: 'a compromised task can connect to databases and other services that trust the network',
  find: ({ namespaces }) =>
    namespaces.flatMap((namespace) => {
      const broad = (egressOf(namespace).Allow ?? [])
        .filter(({ To, Ports }) => ['private', 'nodes'].includes(To) && !Ports?.length)
        .map(({ To }) => To);
      if (broad.length === 0) return [];
      const revoke = broad.map((to) => `-revoke=${to}`).join(' ');
      return {
        where: `namespace ${namespace.Name}`,
        what: `it is granted ${broad.map((to) => `"${to}"`).join(' and ')} on all ports`,
        fix: `grant only what its jobs need: serai namespace egress -allow=<address>:<port> ${revoke} ${namespace.Name}`,
      };
    }),
};
