// SPDX-License-Identifier: MPL-2.0
// Recognizes disk images that make QEMU open no other file. Pure.

/** Number of bytes at the start of a QEMU disk image that determine its format. */
export const headerBytes = 512;

/** Offsets and the flag are those of QEMU's docs/interop/qcow2.txt. */
const qcow2 = { version: 4, backingFileOffset: 8, incompatibleFeatures: 72, externalDataFile: 4n };

/**
 * Returns QEMU's name for the format of a self-contained image, or undefined for one that has, or may have, a backing
 * file, an external data file or extents. What is not recognized is raw, which never refers to anything.
 */
export function selfContainedFormat(header: Buffer): string | undefined {
  const text = header.toString('latin1');
  if (text.startsWith('QFI\xfb')) {
    const version = header.readUInt32BE(qcow2.version);
    const features = version >= 3 ? header.readBigUInt64BE(qcow2.incompatibleFeatures) : 0n;
    const hasBackingFile = header.readBigUInt64BE(qcow2.backingFileOffset) !== 0n;
    return version < 2 || hasBackingFile || (features & qcow2.externalDataFile) !== 0n ? undefined : 'qcow2';
  }
  if (['KDMV', 'COWD', 'QED\0', '# Disk DescriptorFile'].some((magic) => text.startsWith(magic)))
    return undefined;
  // QEMU implements no parent images for these three.
  if (text.startsWith('vhdxfile')) return 'vhdx';
  if (text.startsWith('conectix')) return 'vpc';
  return text.startsWith('\x7f\x10\xda\xbe', 64) ? 'vdi' : 'raw';
}
