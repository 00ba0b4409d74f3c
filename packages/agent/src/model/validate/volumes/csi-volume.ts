// SPDX-License-Identifier: MPL-2.0

import type { CSIVolume } from '@serai/api';
import { ErrorList, quote } from '../error-list.ts';
import { csiAccessModes, csiAttachmentModes } from './volume.ts';

/** Maximum length in characters of a CSI volume or plugin ID. Longer IDs are rejected. */
export const maxCsiIdLength = 256;

/**
 * Validates a CSI volume and returns the error messages. `isCreate` means that its plugin creates it, as opposed to
 * registering an existing one.
 */
export function validateCsiVolume(
  volume: CSIVolume,
  { isCreate }: { readonly isCreate: boolean },
): readonly string[] {
  const errors = new ErrorList();
  const { ID, PluginID, ExternalID } = volume;
  const { RequestedCapacityMin: min, RequestedCapacityMax: max } = volume;
  const capabilities = volume.RequestedCapabilities ?? [];
  errors.addIf(ID === '', 'missing volume ID: jobs name it as the source of their volume');
  errors.addIf(ID.length > maxCsiIdLength, `volume ID is longer than ${maxCsiIdLength} characters`);
  errors.addIf(/[\0\n]/.test(ID), 'volume ID must be a single line');
  errors.addIf(PluginID === '', 'missing plugin ID: "plugin status" lists the available plugins');
  errors.addIf(
    !isCreate && ExternalID === '',
    'missing external ID: the ID that the storage provider assigned to the volume',
  );
  errors.addIf(
    isCreate && ExternalID !== '',
    'a volume that is created has no external ID yet: register it instead',
  );
  errors.addIf(capabilities.length === 0, 'must include at least one capability block');
  for (const { AccessMode, AttachmentMode } of capabilities) {
    errors.addIf(
      !csiAccessModes.includes(AccessMode),
      `unknown access mode ${quote(AccessMode)}; must be one of ${csiAccessModes.join(', ')}`,
    );
    errors.addIf(
      !csiAttachmentModes.includes(AttachmentMode),
      `unknown attachment mode ${quote(AttachmentMode)}; must be one of ${csiAttachmentModes.join(', ')}`,
    );
  }
  errors.addIf(min < 0 || max < 0, 'capacity must not be negative');
  errors.addIf(max > 0 && min > max, 'capacity_min is larger than capacity_max');
  errors.addIf(
    volume.SnapshotID !== '' && volume.CloneID !== '',
    'only one of snapshot_id and clone_id is allowed',
  );
  return errors.messages;
}
