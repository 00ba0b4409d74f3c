// SPDX-License-Identifier: MPL-2.0
// Host diagnostics for /v1/agent/host and `operator debug`.

import { readFile } from 'node:fs/promises';
import { arch, networkInterfaces, platform, release, version } from 'node:os';
import type { HostData } from '@serai/api';
import { fileSystemUsage } from '#base';

/** Maximum number of bytes of a file in /etc that host diagnostics include. The rest is cut off. */
const maxHostFileBytes = 64 * 1024;
/** Maximum number of mounts that host diagnostics list. Further ones are omitted. */
const maxHostMounts = 128;

/** Environment variables that cannot be secret. All other values are redacted. */
const publicVariables: ReadonlySet<string> = new Set([
  'EDITOR',
  'HOME',
  'HOSTNAME',
  'LANG',
  'LANGUAGE',
  'LOGNAME',
  'NODE_ENV',
  'NOMAD_NAMESPACE',
  'NOMAD_REGION',
  'OLDPWD',
  'PATH',
  'PWD',
  'SHELL',
  'SHLVL',
  'TERM',
  'TMPDIR',
  'TZ',
  'USER',
]);

/** Virtual file systems, which have no disk usage. */
const virtual =
  /^(proc|sysfs|cgroup2?|devpts|devtmpfs|mqueue|securityfs|tracefs|debugfs|bpf|pstore|nsfs|autofs|fusectl|configfs|hugetlbfs|binfmt_misc|rpc_pipefs)$/;

/** Collects the host's OS, network interfaces, resolver files, redacted environment and disk usage. */
export async function hostData(environment: Readonly<Record<string, string | undefined>>): Promise<HostData> {
  return {
    OS: `${platform()} ${release()} ${arch()} ${version()}`,
    Network: Object.entries(networkInterfaces()).flatMap(([name, addresses]) =>
      (addresses ?? []).map(({ address, netmask, family, mac, cidr }) => ({
        name,
        address,
        netmask,
        type: family,
        mac,
        network: cidr ?? '',
      })),
    ),
    ResolvConf: await readHostFile('/etc/resolv.conf'),
    Hosts: await readHostFile('/etc/hosts'),
    Environment: redactEnvironment(environment),
    Disk: await disks(),
  };
}

/**
 * Redacts all environment values except those on an allowlist. A denylist could not know what others name their
 * secrets.
 */
export function redactEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
): Record<string, string> {
  const pairs = Object.entries(environment).map(([name, value]) => {
    const shown = publicVariables.has(name) || name.startsWith('LC_');
    return [name, shown ? (value ?? '') : '<redacted>'] as const;
  });
  return Object.fromEntries(pairs);
}

async function readHostFile(path: string): Promise<string> {
  const bytes = await readFile(path).catch(() => Buffer.alloc(0));
  return bytes.subarray(0, maxHostFileBytes).toString('utf8');
}

async function disks(): Promise<NonNullable<HostData['Disk']>> {
  const mounts = (await readFile('/proc/self/mounts', 'utf8').catch(() => '/ / ext4'))
    .split('\n')
    .map((line) => line.split(' '))
    .filter(([, path, kind]) => path !== undefined && kind !== undefined && !virtual.test(kind))
    .slice(0, maxHostMounts);
  const found: Record<string, { DiskMB: number; UsedMB: number }> = {};
  for (const [, path = ''] of mounts) {
    const usage = await fileSystemUsage(path).catch(() => undefined);
    if (!usage || usage.size === 0) continue;
    const megabytes = (bytes: number): number => Math.floor(bytes / (1024 * 1024));
    found[path] = { DiskMB: megabytes(usage.size), UsedMB: megabytes(usage.size - usage.free) };
  }
  return found;
}
