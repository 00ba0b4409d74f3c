// SPDX-License-Identifier: MPL-2.0
// The host check: turns facts about a machine into conditions and advice. Pure.

import { type NodeCondition, networkNoteLabels } from '@serai/api';
import { installAdvice, installPaths, shellQuote } from '#base';
import { type HostFacts, type HostProgram, oldestVersions } from './facts.ts';
import { checkFirewall, type FirewallFacts } from './firewall.ts';
import { type HostPackage, installCommand } from './packages.ts';

/** The result of the host check. */
export interface HostReport {
  /** The problems that the node reports to the servers. */
  readonly conditions: readonly NodeCondition[];
  /** What an operator should know when setting the machine up, as rows of label and text. */
  readonly notes: readonly (readonly [string, string])[];
}

/** The controllers that enforce the limits of tasks, each with what it limits. */
const limits = { memory: 'memory', cpu: 'CPU', pids: 'process' };
/** The services that keep a clock synchronized. */
const timeServices = /^(systemd-timesyncd|chronyd?|ntpd?|ntpsec|ntpd-rs|openntpd|timemaster|phc2sys.*)$/;

/** Checks a host. `firewall.published` is undefined on a machine that runs no tasks, which needs less. */
export function checkHost(host: HostFacts, firewall: FirewallFacts): HostReport {
  const runsTasks = firewall.published !== undefined;
  const ofFirewall = checkFirewall(firewall);
  const needsClock = host.services?.some((name) => timeServices.test(name)) === false;
  const missing = runsTasks && host.isRoot ? missingPackages(host) : [];
  if (needsClock) missing.push(['chrony', 'clock synchronization']);
  const notes = [...ofFirewall.notes];
  if (runsTasks && host.isSelinuxEnforcing)
    notes.push([
      'SELinux',
      'enforcing: containers can use a host volume after chcon -Rt container_file_t <path>',
    ]);
  if (missing.length > 0) {
    const purposes = [...new Set(missing.map(([, purpose]) => purpose))].join(', ');
    const packages = missing.map(([name]) => name);
    notes.push(['Install', `for ${purposes}: ${installCommand(host.osRelease, packages)}`]);
  }
  if (host.isRoot && host.programs.restic === undefined) notes.push(['For backups', installAdvice.restic]);
  if (host.tunnelProblem)
    notes.push([
      networkNoteLabels.tunnel,
      `tasks in cluster mode can't reach other machines, because ${host.tunnelProblem}`,
    ]);
  const conditions = [
    ...(runsTasks ? [...cgroups(host), ...firewalld(host), ...launcher(host)] : []),
    ...versions(host, runsTasks),
    ...appArmor(host),
    ...(needsClock ? [clock(host)] : []),
    ...ofFirewall.conditions,
  ];
  return { conditions, notes };
}

/** These are no conditions, since a node may not need the feature. A job that does is told why it can't be placed. */
function missingPackages(host: HostFacts): [HostPackage, string][] {
  const lacks = (...any: HostProgram[]): boolean => any.every((name) => host.programs[name] === undefined);
  const bridge = 'bridge networking';
  const rows: [boolean, HostPackage, string][] = [
    [lacks('runc', 'crun'), 'runc', 'the exec driver'],
    [lacks('ip'), 'iproute2', bridge],
    [lacks('nsenter'), 'util-linux', bridge],
    [lacks('iptables', 'nft'), 'iptables', bridge],
    [lacks('conntrack'), 'conntrack', bridge],
    [!host.hasCniPlugins, 'containernetworking-plugins', bridge],
    [firewalld(host).length > 0, 'nftables', 'firewalld'],
    [lacks('nft'), 'nftables', 'the cluster network'],
    [lacks('conntrack'), 'conntrack', 'the cluster network'],
    [lacks('ss'), 'iproute2', 'the cluster network'],
    [lacks('wg'), 'wireguard-tools', 'the cluster network'],
    [lacks('unshare') || lacks('setpriv'), 'util-linux', 'artifacts'],
  ];
  return rows.filter(([isMissing]) => isMissing).map(([, name, purpose]) => [name, purpose]);
}

function cgroups({ controllers }: HostFacts): NodeCondition[] {
  const missing = Object.entries(limits).filter(([name]) => !controllers.includes(name));
  if (missing.length === 0) return [];
  const names = missing.map(([name]) => name);
  return [
    {
      kind: 'protection',
      id: 'cgroups',
      what: `${missing.map(([, limit]) => limit).join(' and ')} limits are not enforced: the kernel has no ${names.join(' or ')} cgroup controller`,
      fix: `add ${names.map((name) => `cgroup_enable=${name}`).join(' ')} to the kernel command line (Raspberry Pi: /boot/firmware/cmdline.txt), and reboot`,
    },
  ];
}

function versions({ programs }: HostFacts, runsTasks: boolean): NodeCondition[] {
  return Object.entries(oldestVersions).flatMap(([name, oldest]): NodeCondition[] => {
    const version = programs[name as HostProgram];
    if (!version || version.localeCompare(oldest, 'en', { numeric: true }) >= 0) return [];
    if (name !== 'restic' && !runsTasks) return [];
    const what = `${name} ${version} is too old for ${name === 'restic' ? 'backups' : 'the firewall rules of tasks'}`;
    const upgrade = name === 'restic' ? installAdvice.restic : `upgrade ${name} to ${oldest} or later`;
    const fix = `${upgrade}, and restart the agent`;
    return [{ kind: 'operation', id: `${name}-version`, what, fix }];
  });
}

function firewalld({ isRoot, services, programs, osRelease }: HostFacts): NodeCondition[] {
  if (!isRoot || !services?.includes('firewalld') || programs.nft !== undefined) return [];
  const what = "firewalld may block the traffic of tasks, because the agent can't read its rules without nft";
  return [{ kind: 'operation', id: 'firewalld', what, fix: installCommand(osRelease, ['nftables']) }];
}

function launcher({ lacksLauncher }: HostFacts): NodeCondition[] {
  if (!lacksLauncher) return [];
  return [
    {
      kind: 'protection',
      id: 'secret-variables',
      what: "Docker and Podman store the secret variables of containers on disk: Serai's launcher is missing for this architecture",
      fix: 'pass secrets as files in secrets/, or run these tasks on x64 or arm64 nodes',
    },
  ];
}

function appArmor({ deniesUserNamespaces }: HostFacts): NodeCondition[] {
  if (!deniesUserNamespaces) return [];
  const profile = shellQuote(installPaths.asset('host/serai.apparmor'));
  return [
    {
      kind: 'operation',
      id: 'apparmor',
      what: 'artifacts and Git sources fail: AppArmor denies the user namespace of their sandbox',
      fix: `sudo cp ${profile} /etc/apparmor.d/serai && sudo apparmor_parser -r /etc/apparmor.d/serai; then start the agent with "aa-exec -p serai", or with AppArmorProfile=serai in its systemd unit`,
    },
  ];
}

function clock({ osRelease }: HostFacts): NodeCondition {
  return {
    kind: 'operation',
    id: 'clock',
    what: 'no service synchronizes the clock, on which certificates and tokens depend',
    fix: `timedatectl set-ntp true, or ${installCommand(osRelease, ['chrony'])}`,
  };
}
