// SPDX-License-Identifier: MPL-2.0
// How etcd is started. Its clients come through a socket in its own directory, which only this user may enter; the
// network is for its peers alone, and only once there are any.

import { managedRequestLimits } from '../request-limits.ts';

/** Names of the files in a managed etcd's directory. */
export const managedFiles = {
  data: 'data',
  /** etcd makes a socket with the name of the address */
  clientSocket: 'client:0',
  peerSocket: 'peer:0',
  ca: 'peer-ca.pem',
  certificate: 'peer.pem',
  key: 'peer-key.pem',
  log: 'etcd.log',
  process: 'process.json',
  member: 'member.json',
} as const;

/**
 * Name of the socket on which a managed etcd listens for peers if it has none, or if they are tunneled through its
 * agent.
 */
export const etcdPeerSocket = managedFiles.peerSocket;
/** The peer URL of a managed etcd that has no peers. */
export const lonePeerUrl = `unix://${etcdPeerSocket}`;

export interface PeerMember {
  readonly name: string;
  readonly peerUrl: string;
}

export interface EtcdArguments {
  readonly name: string;
  /** `https://host:port`, `lonePeerUrl`, or `unix://host:port` where agents carry what it says */
  readonly peerUrl: string;
  /** where it listens for peers, when that is not where they reach it */
  readonly listenUrl: string;
  /** all members at its first start, itself included; later on it knows them */
  readonly members: readonly PeerMember[];
  /** the others run already */
  readonly joins: boolean;
  /** the same on all members of a new cluster, and different from any other's */
  readonly token: string;
  /** in a peer's certificate */
  readonly peerName: string;
  readonly quotaBytes: number;
  /** `3.4`, `3.5`, … */
  readonly version: string;
}

export function etcdArguments(of: EtcdArguments): string[] {
  const client = `unix://${managedFiles.clientSocket}`;
  const members = of.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
  return [
    `--name=${of.name}`,
    `--data-dir=${managedFiles.data}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${of.listenUrl}`,
    `--initial-advertise-peer-urls=${of.peerUrl}`,
    `--initial-cluster=${members}`,
    `--initial-cluster-state=${of.joins ? 'existing' : 'new'}`,
    `--initial-cluster-token=${of.token}`,
    `--max-txn-ops=${managedRequestLimits.operations}`,
    `--max-request-bytes=${managedRequestLimits.bytes}`,
    `--quota-backend-bytes=${of.quotaBytes}`,
    // A member that comes back after a pause doesn't unseat the leader.
    '--pre-vote=true',
    '--logger=zap',
    '--log-outputs=stderr',
    ...(of.peerUrl === lonePeerUrl ? [] : peerTls(of)),
  ];
}

/** Every agent of the region has a certificate of its CA. Only those of servers are good here. */
function peerTls({ peerName, version }: EtcdArguments): string[] {
  const skipAddress = isBefore(version, '3.6')
    ? '--experimental-peer-skip-client-san-verification=true'
    : '--peer-skip-client-san-verification=true';
  return [
    `--peer-cert-file=${managedFiles.certificate}`,
    `--peer-key-file=${managedFiles.key}`,
    `--peer-trusted-ca-file=${managedFiles.ca}`,
    '--peer-client-cert-auth=true',
    `--peer-cert-allowed-hostname=${peerName}`,
    // The address a peer calls from says nothing that its certificate doesn't.
    skipAddress,
  ];
}

export function isBefore(version: string, other: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  const [otherMajor = 0, otherMinor = 0] = other.split('.').map(Number);
  return major < otherMajor || (major === otherMajor && minor < otherMinor);
}
