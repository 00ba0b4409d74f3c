// SPDX-License-Identifier: MPL-2.0
// Builds the child jobs of periodic and parameterized jobs.

import type { Job } from '@serai/api';
import type { Stamp } from '../../core/stamp.ts';

/** Length of the random suffix of a dispatched job's ID. */
const randomIdLength = 8;

function childOf(parent: Job, id: string, stamp: Stamp): Job {
  return {
    ...parent,
    ID: id,
    Name: id,
    ParentID: parent.ID,
    Stable: false,
    Status: '',
    StatusDescription: '',
    SubmitTime: stamp.nowNs,
  };
}

/** Builds a periodic job's child for a launch time. The same second always gives the same job ID. */
export function periodicChild(parent: Job, atMs: number, stamp: Stamp): Job {
  const id = `${parent.ID}/periodic-${Math.floor(atMs / 1000)}`;
  return { ...childOf(parent, id, stamp), Periodic: null };
}

/** Returns the ID of the child job that runs one of a job's tasks once. */
export function oneOffId(parent: Job, stamp: Stamp, kind: 'run' | 'scheduled' = 'run'): string {
  return `${parent.ID}/${kind}-${Math.floor(stamp.nowMs / 1000)}-${stamp.uuid().slice(0, randomIdLength)}`;
}

/** The parameters of a request to dispatch a parameterized job. */
export interface DispatchRequest {
  /** base64; null or "" for none */
  readonly payload: string | null;
  readonly meta: Readonly<Record<string, string>> | null;
  readonly idPrefix: string;
  readonly idempotencyToken: string;
  /** 0 or undefined means the parent's priority. */
  readonly priority?: number;
}

/** Builds the child job for a dispatch request. The child of a periodic parent stays periodic. */
export function dispatchedChild(parent: Job, dispatch: DispatchRequest, stamp: Stamp): Job {
  const prefix = dispatch.idPrefix === '' ? '' : `${dispatch.idPrefix}-`;
  const seconds = Math.floor(stamp.nowMs / 1000);
  const id = `${parent.ID}/dispatch-${prefix}${seconds}-${stamp.uuid().slice(0, randomIdLength)}`;
  const meta = { ...parent.Meta, ...dispatch.meta };
  return {
    ...childOf(parent, id, stamp),
    Priority: dispatch.priority || parent.Priority,
    Dispatched: true,
    DispatchIdempotencyToken: dispatch.idempotencyToken,
    Payload: dispatch.payload === '' ? null : dispatch.payload,
    Meta: Object.keys(meta).length === 0 ? parent.Meta : meta,
  };
}
