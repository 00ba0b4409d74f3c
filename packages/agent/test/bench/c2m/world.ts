// SPDX-License-Identifier: MPL-2.0
// The nodes and jobs of the million-container challenge: small tasks without ports, 200 of them on each node.

import { type Job, make, type Node, Resources } from '@serai/api';
import { type Random, seededRandom } from '#base';
import { mockJob, mockNode, mockNodeResources, mockTask, mockTaskGroup } from '#testing';

export interface Scale {
  readonly nodes: number;
  readonly jobs: number;
  /** Number of tasks per job, each in its own allocation. */
  readonly perJob: number;
}

/**
 * Returns the size of the challenge. The default is the full size; `SERAI_BENCH_SCALE=0.1` runs a tenth of the nodes
 * and jobs.
 */
export function scaleOf(share: number): Scale {
  return {
    nodes: Math.max(10, Math.round(5_000 * share)),
    jobs: Number(process.env['SERAI_BENCH_JOBS'] ?? Math.max(2, Math.round(1_000 * share))),
    perJob: 1_000,
  };
}

/** Returns a node with capacity for 220 of the tasks, so that a tenth of the cluster stays free. */
export function simulatedNode(index: number, random: Random = seededRandom(index + 1)): Node {
  const ip = `10.${(index >> 16) & 255}.${(index >> 8) & 255}.${index & 255}`;
  const resources = mockNodeResources({}, ip);
  return mockNode({
    ID: random.uuid(),
    SecretID: random.uuid(),
    Name: `node-${index}`,
    Attributes: { ...mockNode().Attributes, 'serai.version': '0.2.0' },
    Datacenter: `dc${(index % 3) + 1}`,
    NodeResources: {
      ...resources,
      Cpu: { ...resources.Cpu, CpuShares: 4_400 },
      Memory: { ...resources.Memory, MemoryMB: 4_096 },
      Disk: { ...resources.Disk, DiskMB: 100_000 },
    },
  });
}

export function challengeJob(index: number, scale: Scale): Job {
  const id = `challenge-${index}`;
  const task = mockTask({
    Name: 'task',
    Resources: make(Resources, { CPU: 20, MemoryMB: 15 }),
    LogConfig: { MaxFiles: 2, MaxFileSizeMB: 1, Disabled: false },
  });
  const group = mockTaskGroup({
    Name: 'group',
    Count: scale.perJob,
    Networks: null,
    EphemeralDisk: { Sticky: false, SizeMB: 10, Migrate: false },
    Tasks: [task],
  });
  return mockJob({ ID: id, Name: id, Datacenters: ['*'], TaskGroups: [group] });
}
