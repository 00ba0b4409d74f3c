// SPDX-License-Identifier: MPL-2.0
// Messages of etcd's Lease, Cluster and Maintenance services.

import { ProtoWriter, protoFields } from '#grpc';

/** A member of an etcd cluster, as etcd lists it. */
export interface EtcdMember {
  readonly id: bigint;
  /** Empty until it has started. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly learner: boolean;
}

/** Encodes an etcd LeaseGrant request. */
export function encodeLease(lease: { readonly ttlSeconds: number; readonly id: bigint }): Buffer {
  const writer = new ProtoWriter();
  writer.number(1, lease.ttlSeconds);
  writer.number(2, lease.id);
  return writer.finish();
}

/**
 * Encodes an etcd request for a physical compaction, to which etcd responds once the space of old revisions is free.
 */
export function encodeCompaction(revision: number): Buffer {
  const writer = new ProtoWriter();
  writer.number(1, revision);
  writer.flag(2, true);
  return writer.finish();
}

/** Encodes an etcd request whose only field is an ID: a lease, a member or a revision. */
export function encodeId(id: bigint | number): Buffer {
  const writer = new ProtoWriter();
  writer.number(1, id);
  return writer.finish();
}

/** Decodes the remaining TTL in seconds from an etcd lease response. 0 or less means that the lease has expired. */
export function decodeTtl(message: Buffer): number {
  for (const { number, value } of protoFields(message)) {
    if (number === 3) return Number(BigInt.asIntN(64, value));
  }
  return 0;
}

/** Encodes an etcd MemberAdd request. */
export function encodeMemberAdd(member: {
  readonly peerUrls: readonly string[];
  readonly learner: boolean;
}): Buffer {
  const writer = new ProtoWriter();
  for (const url of member.peerUrls) writer.bytes(1, url);
  writer.flag(2, member.learner);
  return writer.finish();
}

/** Encodes an etcd MemberUpdate request. */
export function encodeMemberUpdate(member: {
  readonly id: bigint;
  readonly peerUrls: readonly string[];
}): Buffer {
  const writer = new ProtoWriter();
  writer.number(1, member.id);
  for (const url of member.peerUrls) writer.bytes(2, url);
  return writer.finish();
}

/** Decodes the member list in an etcd response. `field` is the list's protobuf field number. */
export function decodeMembers(message: Buffer, field: number): EtcdMember[] {
  const members: EtcdMember[] = [];
  for (const { number, bytes } of protoFields(message)) {
    if (number === field) members.push(decodeMember(bytes));
  }
  return members;
}

function decodeMember(message: Buffer): EtcdMember {
  const member = { id: 0n, name: '', learner: false };
  const peerUrls: string[] = [];
  const clientUrls: string[] = [];
  for (const { number, value, bytes } of protoFields(message)) {
    if (number === 1) member.id = value;
    else if (number === 2) member.name = bytes.toString('utf8');
    else if (number === 3) peerUrls.push(bytes.toString('utf8'));
    else if (number === 4) clientUrls.push(bytes.toString('utf8'));
    else if (number === 5) member.learner = value !== 0n;
  }
  return { ...member, peerUrls, clientUrls };
}

/** The status of one etcd member: database size, Raft state and leader. */
export interface EtcdStatus {
  readonly revision: number;
  /** The responding member. */
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly version: string;
  /** The file size. What is not in use is reusable, and defragmentation releases it. */
  readonly dbBytes: number;
  readonly dbBytesInUse: number;
  /** 0 if there is no leader. */
  readonly leaderId: bigint;
  readonly raftIndex: number;
  readonly raftTerm: number;
  readonly appliedIndex: number;
  readonly learner: boolean;
}

/** Decodes an etcd Status response. */
export function decodeStatus(message: Buffer): EtcdStatus {
  const numbers = new Map<number, bigint>();
  let version = '';
  let ids = { memberId: 0n, clusterId: 0n, revision: 0 };
  for (const { number, value, bytes } of protoFields(message)) {
    if (number === 1) ids = decodeHeader(bytes);
    else if (number === 2) version = bytes.toString('utf8');
    else numbers.set(number, value);
  }
  const of = (field: number): number => Number(numbers.get(field) ?? 0n);
  return {
    ...ids,
    version,
    dbBytes: of(3),
    dbBytesInUse: of(9),
    leaderId: numbers.get(4) ?? 0n,
    raftIndex: of(5),
    raftTerm: of(6),
    appliedIndex: of(7),
    learner: of(10) === 1,
  };
}

function decodeHeader(message: Buffer): { memberId: bigint; clusterId: bigint; revision: number } {
  const ids = { memberId: 0n, clusterId: 0n, revision: 0 };
  for (const { number, value } of protoFields(message)) {
    if (number === 1) ids.clusterId = value;
    else if (number === 2) ids.memberId = value;
    else if (number === 3) ids.revision = Number(value);
  }
  return ids;
}

/** The cause of an etcd alarm. */
type AlarmKind = 'nospace' | 'corrupt';

/** An alarm that an etcd member has raised. */
export interface EtcdAlarm {
  readonly memberId: bigint;
  readonly kind: AlarmKind;
}

const alarmNumbers: Readonly<Record<AlarmKind, number>> = { nospace: 1, corrupt: 2 };

/** Encodes an etcd request that clears an alarm or, without an argument, lists the alarms. */
export function encodeAlarm(clear?: EtcdAlarm): Buffer {
  const writer = new ProtoWriter();
  if (!clear) return writer.finish();
  writer.number(1, 2);
  writer.number(2, clear.memberId);
  writer.number(3, alarmNumbers[clear.kind]);
  return writer.finish();
}

/** Decodes an etcd Alarm response. */
export function decodeAlarms(message: Buffer): EtcdAlarm[] {
  const alarms: EtcdAlarm[] = [];
  for (const { number, bytes } of protoFields(message)) {
    if (number !== 2) continue;
    const alarm = { memberId: 0n, kind: 0 };
    for (const field of protoFields(bytes)) {
      if (field.number === 1) alarm.memberId = field.value;
      else if (field.number === 2) alarm.kind = Number(field.value);
    }
    alarms.push({
      memberId: alarm.memberId,
      kind: alarm.kind === alarmNumbers.nospace ? 'nospace' : 'corrupt',
    });
  }
  return alarms;
}
