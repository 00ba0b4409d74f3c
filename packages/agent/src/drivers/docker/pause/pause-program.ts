// SPDX-License-Identifier: MPL-2.0
// A program that does nothing until it is killed, so that a network namespace has somebody who lives in it. When there is a
// namespace at `networkPath`, it goes there first and gives up all rights. Written here byte by byte: some 300 bytes that need
// no compiler, no download and no image of anybody's. Pure.

import { createHash } from 'node:crypto';
import { AppError, tarEnd } from '#base';
import { archiveEnd, tarFile } from '../image/image-archive.ts';

export const pausePath = '/pause';
export const networkPath = '/network';

interface Machine {
  /** e_machine of the ELF header */
  readonly number: number;
  /** machine code in hex, with its data behind it */
  readonly code: string;
}

/**
 * By the name that Go has for it. What both do:
 *
 *   fd = open("/network"); when there is none, sleep
 *   setns(fd, CLONE_NEWNET) and capset(none at all); when one of them fails, exit with 1
 *   sleep for ever
 */
const machines: Readonly<Record<string, Machine>> = {
  amd64: {
    number: 62,
    code:
      '488d3d4300000031f66a02580f0585c0782989c7be00000040b8340100000f0585c0751e488d3d29000000488d352a00' +
      '00006a7e580f0585c075076a22580f05ebf96a015f6a3c580f052f6e6574776f726b0090220508200000000000000000' +
      '0000000000000000000000000000000000000000',
  },
  arm64: {
    number: 183,
    code:
      '600c809201030010020080d2080780d2010000d44001f8b70100a8d2882180d2010000d4a00100b54002001061020010' +
      '680b80d2010000d4000100b5000080d2010080d2020080d2030080d2280980d2010000d4faffff17200080d2a80b80d2' +
      '010000d42f6e6574776f726b000000002205082000000000000000000000000000000000000000000000000000000000',
  },
};

const headerBytes = 64;
const segmentBytes = 56;
const loadAddress = 0x400000;
const readAndExecute = 5;

/** @throws AppError `unsupported` for another processor. */
export function pauseProgram(arch: string): Buffer {
  const machine = machines[arch];
  if (!machine)
    throw new AppError(
      'unsupported',
      `there is no image for the network of a group on ${arch}: set "infra_image" of plugin "docker"`,
    );
  const code = Buffer.from(machine.code, 'hex');
  const start = headerBytes + segmentBytes;
  const size = start + code.length;
  const elf = Buffer.alloc(size);
  // 64 bits, little endian, version 1; an executable
  elf.set([0x7f, 0x45, 0x4c, 0x46, 2, 1, 1], 0);
  elf.writeUInt16LE(2, 16);
  elf.writeUInt16LE(machine.number, 18);
  elf.writeUInt32LE(1, 20);
  elf.writeBigUInt64LE(BigInt(loadAddress + start), 24);
  elf.writeBigUInt64LE(BigInt(headerBytes), 32);
  elf.writeUInt16LE(headerBytes, 52);
  elf.writeUInt16LE(segmentBytes, 54);
  elf.writeUInt16LE(1, 56);
  // the one segment: the whole file
  elf.writeUInt32LE(1, headerBytes);
  elf.writeUInt32LE(readAndExecute, headerBytes + 4);
  for (const at of [16, 24]) elf.writeBigUInt64LE(BigInt(loadAddress), headerBytes + at);
  for (const at of [32, 40]) elf.writeBigUInt64LE(BigInt(size), headerBytes + at);
  elf.writeBigUInt64LE(0x1000n, headerBytes + 48);
  elf.set(code, start);
  return elf;
}

/** An image archive, in the format of `docker save`, that contains only the program. */
export function pauseImage(arch: string): Buffer {
  const layer = Buffer.concat([tarFile(pausePath.slice(1), pauseProgram(arch), 0o755), tarEnd]);
  const config = {
    architecture: arch,
    os: 'linux',
    config: { Entrypoint: [pausePath] },
    rootfs: { type: 'layers', diff_ids: [`sha256:${createHash('sha256').update(layer).digest('hex')}`] },
  };
  return Buffer.concat([
    tarFile('layer', layer),
    tarFile('config', Buffer.from(JSON.stringify(config))),
    archiveEnd('config', ['layer']),
  ]);
}
