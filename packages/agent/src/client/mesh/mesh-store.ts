// SPDX-License-Identifier: MPL-2.0
// Keeps a node's mesh state on disk, so that a restarted agent resumes without the servers and never gives the running
// proxy an incomplete configuration.

import { readFile, rm } from 'node:fs/promises';
import { any, decode, int, list, MeshLeaf, MeshNodeView, ptr, type Static, str, struct } from '@serai/api';
import { type Logger, writeFileAtomic } from '#base';
import type { MeshAlloc, MeshCredential } from '#mesh';

const NativeTaskRecord = struct('MeshStoredNativeTask', {
  AllocID: str,
  Task: str,
  Namespace: str,
  /** The task's name in the audit log. */
  Name: str,
  /** Its allocation's native services, as `namespace/name`. */
  Identities: list(str),
  /** The workload identity that the task was started with, or '' if it is unknown or was rejected. */
  Token: str,
  /** In Unix milliseconds, or 0 if the token does not expire. */
  TokenExpiresMs: int,
});
/** What a client keeps about a task of a Connect native service, to recognize and serve it without the servers. */
export interface NativeTaskRecord extends Static<typeof NativeTaskRecord> {}

/** Returns the key of a Connect native task in a node's mesh state. */
export const nativeTaskKey = ({ AllocID, Task }: Pick<NativeTaskRecord, 'AllocID' | 'Task'>): string =>
  `${AllocID}/${Task}`;

/**
 * The service mesh state that a client keeps on disk to resume without the servers: its allocations with sidecars by ID, its
 * native tasks by `nativeTaskKey`, their certificates by identity, and the rules and endpoints that the servers last sent.
 */
export interface MeshNodeState {
  readonly allocs: Map<string, MeshAlloc>;
  readonly natives: Map<string, NativeTaskRecord>;
  readonly credentials: Map<string, MeshCredential>;
  view: MeshNodeView | null;
  /** When a server last confirmed the view, in Unix milliseconds. */
  viewMs: number;
}

const stored = struct('MeshNodeState', {
  BootID: str,
  Allocs: list(struct('MeshStoredAlloc', { ID: str, Plan: any })),
  Natives: list(NativeTaskRecord),
  Credentials: list(struct('MeshStoredCredential', { Identity: str, Leaf: MeshLeaf, KeyPEM: str })),
  View: ptr(MeshNodeView),
  ViewMs: int,
});

/** Returns the mesh state of a node without mesh services. */
export const emptyMeshState = (): MeshNodeState => ({
  allocs: new Map(),
  natives: new Map(),
  credentials: new Map(),
  view: null,
  viewMs: 0,
});

/** One allocation's instance of a mesh service, whose identity is `namespace/name`. */
export interface MeshInstance {
  readonly allocId: string;
  readonly identity: string;
}

/** Returns the instances of mesh services on a node, with sidecars or native. */
export function localMeshInstances({ allocs, natives }: MeshNodeState): MeshInstance[] {
  return [
    ...[...allocs].flatMap(([allocId, { sidecars }]) =>
      sidecars.map(({ identity }) => ({ allocId, identity })),
    ),
    ...[...natives.values()].flatMap(({ AllocID: allocId, Identities }) =>
      (Identities ?? []).map((identity) => ({ allocId, identity })),
    ),
  ];
}

/** Whether a node has no mesh services. */
export const isMeshUnused = ({ allocs, natives }: MeshNodeState): boolean => allocs.size + natives.size === 0;

/** Loads a node's mesh state. Network namespaces don't outlive a reboot, so after one it has no sidecars. */
export async function loadMeshState(path: string, bootId: string, log: Logger): Promise<MeshNodeState> {
  try {
    const { BootID, Allocs, Natives, Credentials, View, ViewMs } = decode(
      stored,
      JSON.parse(await readFile(path, 'utf8')),
    );
    return {
      allocs: new Map(
        (BootID === bootId ? (Allocs ?? []) : []).map(({ ID, Plan }) => [ID, Plan as MeshAlloc]),
      ),
      natives: new Map((Natives ?? []).map((each) => [nativeTaskKey(each), each])),
      credentials: new Map(
        (Credentials ?? []).map(({ Identity, Leaf, KeyPEM }) => [Identity, { leaf: Leaf, keyPem: KeyPEM }]),
      ),
      view: View,
      viewMs: ViewMs,
    };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
      log.warn('ignoring the unreadable mesh state', { path, error });
    return emptyMeshState();
  }
}

/** Stores a node's mesh state, readable by the agent's user alone, or removes the file if there are no allocations. */
export async function saveMeshState(path: string, bootId: string, state: MeshNodeState): Promise<void> {
  if (isMeshUnused(state)) return await rm(path, { force: true });
  const content = {
    BootID: bootId,
    Allocs: [...state.allocs].map(([ID, Plan]) => ({ ID, Plan })),
    Natives: [...state.natives.values()],
    Credentials: [...state.credentials].map(([Identity, { leaf, keyPem }]) => ({
      Identity,
      Leaf: leaf,
      KeyPEM: keyPem,
    })),
    View: state.view,
    ViewMs: state.viewMs,
  };
  await writeFileAtomic(path, JSON.stringify(content), { directoryMode: 0o700 });
}
