// SPDX-License-Identifier: MPL-2.0
// What the issues about a volume have in common.

import type { BackupSourceRow } from '#state';

/** Returns the fields of an issue that identify its volume. */
export const volumeSubject = ({ Namespace, ID, Name }: BackupSourceRow) =>
  ({ object: 'backup', namespace: Namespace, id: ID, name: Name }) as const;
