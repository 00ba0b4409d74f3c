// SPDX-License-Identifier: MPL-2.0

import type { Job } from '@serai/api';
import { jobWrites, type Migration } from './migration.ts';

/** Serai 0.4.0 marked a one-off run only by its ID, such as `shop/run-1767225600-3f2a`. */
const isUnmarkedRun = ({ OneOff, ID, ParentID, Dispatched }: Job): boolean =>
  !OneOff && ParentID !== '' && !Dispatched && /\/run-\d+-\w+$/.test(ID);

/** Sets `OneOff` on the jobs of one-off runs. */
export const oneOffJobs: Migration = {
  name: 'one-off jobs',
  pending: (state) => jobWrites(state, isUnmarkedRun, (job) => ({ ...job, OneOff: true })),
};
