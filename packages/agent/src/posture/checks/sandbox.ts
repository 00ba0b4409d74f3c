// SPDX-License-Identifier: MPL-2.0
// Node settings that weaken the sandbox of tasks, read from node attributes and agent facts.

import { agentCheck, type CheckFinding, type SecurityCheck } from '../check.ts';

/** Looks at each driver of each node. `attribute` reads `driver.<driver>.<name>`. */
function ofDrivers(
  drivers: readonly string[],
  find: (attribute: (name: string) => string, driver: string) => Omit<CheckFinding, 'where'> | false,
): SecurityCheck['find'] {
  return ({ nodes }) =>
    nodes.flatMap(({ Name, Attributes }) =>
      drivers.flatMap((driver) => {
        if (Attributes?.[`driver.${driver}`] === undefined) return [];
        const found = find((name) => Attributes[`driver.${driver}.${name}`] ?? '', driver);
        return found ? [{ where: `node ${Name}`, ...found }] : [];
      }),
    );
}

/** The security checks of node settings that weaken the task sandbox. */
export const sandboxChecks: readonly SecurityCheck[] = [
  {
    id: 'sandbox-outdated',
    severity: 'high',
    title: 'Nodes confine exec, java and qemu tasks',
    why: "on Nomad's clients a job can become root, or open the files of other tasks",
    find: ofDrivers(
      ['exec', 'java', 'qemu'],
      (attribute, driver) =>
        attribute('users.allowed') === '' && {
          what: `driver ${driver} publishes no user policy, so it is not Serai's`,
          fix: 'replace the client with Serai\'s: see "serai import client"',
        },
    ),
  },
  {
    id: 'sandbox-users',
    severity: 'medium',
    title: 'Tasks run only as users that the operator lists',
    why: "a task that runs as a service's account reads that service's files in /etc",
    find: ofDrivers(
      ['exec', 'java', 'qemu'],
      (attribute, driver) =>
        attribute('users.allowed').split(',').includes('*') && {
          what: `${driver} tasks may run as any account of the host`,
          fix: 'name the accounts in the client option "user.allowlist", and keep the driver in "user.checked_drivers"',
        },
    ),
  },
  {
    id: 'sandbox-host-namespaces',
    severity: 'medium',
    title: 'Tasks have their own PID and IPC namespaces',
    why: 'tasks of all namespaces run as the same user, so one can then signal the others and read their memory',
    find: ofDrivers(
      ['exec', 'java'],
      (attribute, driver) =>
        [attribute('host_namespaces.enabled'), attribute('host_namespaces.default')].includes('true') && {
          what: `${driver} tasks may share the PID or IPC namespace of the host`,
          fix: `remove allow_host_namespaces, default_pid_mode and default_ipc_mode from plugin "${driver}"`,
        },
    ),
  },
  {
    id: 'qemu-sandbox',
    severity: 'medium',
    title: 'QEMU runs in a sandbox',
    why: "a guest that exploits QEMU gets the files and processes of QEMU's user",
    find: ofDrivers(
      ['qemu'],
      (attribute) =>
        attribute('sandbox') === 'false' && {
          what: 'QEMU runs without a sandbox',
          fix: 'run the agent as root without sandbox = false, or plugin "qemu" { config { enabled = false } }',
        },
    ),
  },
  {
    id: 'qemu-args',
    severity: 'low',
    title: 'Jobs pass only the default arguments to QEMU',
    why: 'other arguments open files and run commands wherever QEMU can',
    find: ofDrivers(
      ['qemu'],
      (attribute) =>
        !['', 'default'].includes(attribute('args_allowlist')) && {
          what: `args_allowlist is ${attribute('args_allowlist')}`,
          fix: 'remove args_allowlist from plugin "qemu"',
          ...(attribute('sandbox') === 'true' ? {} : { severity: 'high' as const }),
        },
    ),
  },
  {
    id: 'sandbox-defaults',
    severity: 'low',
    title: 'Clients keep the default limits on what tasks reach and consume',
    why: 'the threat model assumes the defaults; other values can expose host networks, files and resources to jobs',
    // Node attributes cover few of these settings, and do not distinguish them from allow_privileged.
    find: agentCheck(
      ({ ChangedSandboxSettings }) => Boolean(ChangedSandboxSettings?.length),
      ({ ChangedSandboxSettings }) => ({
        what: `not the default: ${ChangedSandboxSettings?.join('; ')}`,
        fix: "remove the settings that no job needs from the agent's configuration",
      }),
    ),
  },
];
