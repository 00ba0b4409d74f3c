// SPDX-License-Identifier: MPL-2.0
// Lists the directories that hold an agent's state, volumes and Docker's data, and has their disks checked.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { storeDirectories } from '#backup';
import { mountOf, parseMountInfo } from '#base';
import { hostVolumesDirectory } from '#client';
import { DiskMonitor, type DiskUser } from '#runtime';
import type { AgentBase } from './agent-base.ts';
import type { Late } from './late.ts';

/** Interval between checks of an agent's disks, in milliseconds. */
const checkIntervalMs = 30_000;
/** The file systems whose volumes are not checked, since a call to them can hang and hold up the other disks. */
const remoteTypes = /^(nfs\d?|cifs|smb3|ceph|9p|lustre|autofs|fuse(\..*)?)$/;

/** Starts the checks. Tests turn them off with SERAI_TEST_NO_DISK_ALERTS, since their machine's disk may be full. */
export function watchDisks(base: AgentBase, late: Late): void {
  if (process.env['SERAI_TEST_NO_DISK_ALERTS']) return;
  const { clock, hub, lifecycle } = base;
  const monitor = new DiskMonitor(base);
  const stopping = new AbortController();
  const { signal } = stopping;
  // The agent's stop does not wait for a check, which a hanging mount would block.
  lifecycle.onStop('disks', async () => stopping.abort());

  const watch = async (): Promise<void> => {
    let dockerRoot: string | undefined;
    let askedAt: string | undefined;
    while (!signal.aborted) {
      await clock.sleep(checkIntervalMs, signal);
      // A daemon may have moved its data while it was down.
      const docker = late.client?.node.Drivers?.['docker'];
      if (docker?.Healthy && (!dockerRoot || docker.UpdateTime !== askedAt)) {
        dockerRoot = (await late.drivers?.get('docker').dataRoot?.()) ?? dockerRoot;
        askedAt = docker.UpdateTime;
      }
      await monitor.check(
        [...ownUsers(base), ...(await volumeUsers(base, late)), ...dockerUsers(dockerRoot)],
        signal,
      );
    }
  };
  watch().catch((error: unknown) => {
    if (!signal.aborted) hub.logger('agent').error('stopped checking the disks', { error });
  });
}

function ownUsers({ options: { dataDir, server, client } }: AgentBase): DiskUser[] {
  const users: DiskUser[] = [];
  if (server) users.push({ label: 'server state and pushed images', path: join(dataDir, 'server') });
  if (client)
    users.push(
      { label: 'client state', path: client.stateDir },
      {
        label: 'allocations',
        path: client.allocDir,
        cleanup: '"serai system gc" deletes finished allocations and stopped jobs, but no volumes',
      },
    );
  return users;
}

function dockerUsers(root: string | undefined): DiskUser[] {
  if (!root) return [];
  const cleanup =
    '"docker builder prune" safely deletes the build cache, and "docker image prune" deletes unused images without a tag';
  return [
    { label: "Docker's volumes", path: join(root, 'volumes') },
    { label: "Docker's other data", path: root, cleanup },
    // Docker's containerd store keeps images here by default, wherever the rest is.
    { label: "containerd's images", path: '/var/lib/containerd', cleanup },
  ];
}

async function volumeUsers({ options }: AgentBase, { client }: Late): Promise<DiskUser[]> {
  const mounts = parseMountInfo(await readFile('/proc/self/mountinfo', 'utf8').catch(() => ''));
  const volumes = Object.entries(client?.node.HostVolumes ?? {})
    .filter(([, { ReadOnly }]) => !ReadOnly)
    .map(([name, { ID, Path }]) => ({
      label: `host volume ${ID ? ID.slice(0, 8) : name}`,
      path: Path,
      hidesPath: Boolean(ID),
    }));
  const restores = options.client ? restoreUsers(hostVolumesDirectory(options.client)) : [];
  return [...volumes, ...restores].filter(({ path }) => !remoteTypes.test(mountOf(mounts, path)?.type ?? ''));
}

function restoreUsers(directory: string): DiskUser[] {
  const { kept, staging } = storeDirectories(directory);
  const cleanup =
    '"serai backup list <volume>" shows the copies that restores and moves kept, and "serai backup dismiss -delete" deletes one that you no longer need';
  return [
    { label: 'kept copies of volumes', path: kept, cleanup },
    { label: 'staged restores and moves', path: staging },
  ];
}
