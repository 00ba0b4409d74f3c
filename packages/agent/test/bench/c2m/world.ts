// SPDX-License-Identifier: MPL-2.0
// The nodes and jobs of the million-container challenge: small tasks without ports, by default 200 of them on each node.

import { type Job, make, type Node, Resources } from '@serai/api';
import { type Random, seededRandom } from '#base';
import { mockJob, mockTask, mockTaskGroup } from '../../../src/testing/mock-job.ts';
import { mockNode, mockNodeResources } from '../../../src/testing/mock-node.ts';

export interface Scale {
  readonly nodes: number;
  readonly jobs: number;
  /** Number of tasks per job, each in its own allocation. */
  readonly perJob: number;
  /** Number of tasks that fill nine tenths of a node. */
  readonly perNode?: number;
}

const challengePerNode = 200;

/** Returns the nodes and jobs for a number of allocations. The full challenge has a million. */
export function scaleOf(allocations: number, perNode = challengePerNode): Scale {
  return { nodes: Math.ceil(allocations / perNode), perNode, jobs: allocations / 1_000, perJob: 1_000 };
}

/** Returns a node with capacity for 220 of the tasks, so that a tenth of the cluster stays free. */
export function simulatedNode(index: number, random: Random = seededRandom(index + 1)): Node {
  const ip = `10.${(index >> 16) & 255}.${(index >> 8) & 255}.${index & 255}`;
  const resources = mockNodeResources({}, ip);
  return mockNode({
    ID: random.uuid(),
    SecretID: random.uuid(),
    Name: `node-${index}`,
    Attributes: { ...mockNode().Attributes, 'nomad.version': '1.11.3', 'serai.version': '0.6.0' },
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
  const size = challengePerNode / (scale.perNode ?? challengePerNode);
  const task = mockTask({
    Name: 'task',
    Resources: make(Resources, { CPU: Math.floor(20 * size), MemoryMB: Math.floor(15 * size) }),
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
