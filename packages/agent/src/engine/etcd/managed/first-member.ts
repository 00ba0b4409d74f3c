// SPDX-License-Identifier: MPL-2.0
// The member that a managed etcd starts as: the stored one, or at its first start the one that its bootstrap describes.

import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError } from '#base';
import { lonePeerUrl, managedFiles, type PeerMember } from './etcd-arguments.ts';
import { readMemberFile, type StoredMember, setEtcdDataAside, writeMemberFile } from './member-file.ts';

/**
 * How a managed etcd is bootstrapped on its first start: alone, together with other new members, or by joining a
 * cluster.
 */
export type EtcdBootstrap =
  /** A single server, which others may join later. etcd derives its IDs from `token`. Default: its name. */
  | { readonly kind: 'alone'; readonly token?: string }
  /** All members start together, with the same `token`. */
  | { readonly kind: 'together'; readonly members: readonly PeerMember[]; readonly token: string }
  /** The other members are running and have added this one (`addMember`). The list includes it. */
  | { readonly kind: 'join'; readonly members: readonly PeerMember[]; readonly version?: string | undefined };

/** Returns the member that is stored in etcd's directory. If there is none, it stores a new one. */
export async function loadMember(
  first: EtcdBootstrap,
  own: PeerMember & { readonly directory: string },
): Promise<StoredMember> {
  const { directory } = own;
  const stored = readMemberFile(directory);
  if (stored === 'lost') await setEtcdDataAside(directory);
  else if (stored !== undefined) return stored;
  else if (await stat(join(directory, managedFiles.data)).catch(() => undefined)) {
    throw new AppError(
      'invalid',
      `"${join(directory, managedFiles.member)}" is missing, but etcd's data exists: restore the file, or remove the directory and join again`,
    );
  }
  const member = firstMember(first, own);
  await writeMemberFile(directory, member);
  return member;
}

/** Returns the settings with which a server's etcd starts for the first time. */
export function firstMember(first: EtcdBootstrap, { name, peerUrl }: PeerMember): StoredMember {
  if (first.kind === 'alone') {
    const members = [{ name, peerUrl: lonePeerUrl }];
    return { peerUrl: lonePeerUrl, members, joins: false, token: first.token ?? name };
  }
  const { kind, members } = first;
  if (!members.some((member) => member.name === name && member.peerUrl === peerUrl)) {
    throw new AppError(
      'internal',
      `the initial etcd members do not include this server (${name}, ${peerUrl})`,
    );
  }
  return { peerUrl, members, joins: kind === 'join', token: kind === 'together' ? first.token : '' };
}
