// SPDX-License-Identifier: MPL-2.0
// Converts a volume's access mode, attachment mode and mount options to a CSI VolumeCapability.

import type { CSIMountOptions, Static } from '@serai/api';
import { AppError } from '#base';
import { type CsiWireCapability, csiAccessModes } from './messages.ts';

/** How a CSI volume is accessed and mounted. */
export interface CsiVolumeUsage {
  readonly AccessMode: string;
  readonly AttachmentMode: string;
  readonly MountOptions?: Static<typeof CSIMountOptions> | null;
}

/** Builds the CSI VolumeCapability message. @throws AppError `invalid` for an unknown access mode */
export function csiWireCapability({
  AccessMode,
  AttachmentMode,
  MountOptions,
}: CsiVolumeUsage): CsiWireCapability {
  const mode = csiAccessModes[AccessMode];
  if (mode === undefined)
    throw new AppError(
      'invalid',
      `unknown access mode ${JSON.stringify(AccessMode)}: it is one of ${Object.keys(csiAccessModes).join(', ')}`,
    );
  const isBlock = AttachmentMode === 'block-device';
  return {
    accessMode: { mode },
    block: isBlock ? {} : undefined,
    mount: isBlock
      ? undefined
      : { fsType: MountOptions?.FSType ?? '', mountFlags: MountOptions?.MountFlags ?? [] },
  };
}
