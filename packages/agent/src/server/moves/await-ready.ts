// SPDX-License-Identifier: MPL-2.0
// The end of a move or restore: waits until the volumes' services are ready, and records their outage.

import { shellQuote } from '#base';
import { relocationsOf, type StateReader, updateOperation } from '#state';
import type { RelocationRun } from './transfer.ts';
import { serviceStatus, servicesOn, unreadyServices, type VolumeService } from './volume-services.ts';

/** Timeout in milliseconds for the services of a moved or restored volume to become ready. After it, the operation ends as incomplete. */
const volumeReadyTimeoutMs = 300_000;
/** Milliseconds after which a group that has no allocation is no longer awaited, unless it may be waiting for another. */
const placementWaitMs = 15_000;
/** Milliseconds for which the services must stay ready, which catches a crash right after their start. */
const stableMs = 3_000;
const pollMs = 200;

const reasons = {
  unplaced: 'it has no running allocation',
  crashing: 'it keeps crashing',
  starting: 'it is still starting, or fails its health checks',
};

/** Waits for the volumes' services, and records their outage. An unready one does not fail the operation: the data is in place. */
export async function awaitReady(run: RelocationRun): Promise<void> {
  const { store } = run.context;
  const { OutageMs, StoppedMs, UnreadyBefore = [] } = run.stored().Data;
  if (OutageMs !== undefined) return;

  // A service that does not start may need a release or another restore, so those don't wait for this.
  await run.save((tx) => void updateOperation(tx, run.id, { Locks: [], TakesVolumes: [] }));
  run.report('tasks', { Step: 'starting' });
  const readySinceMs = await watchServices(run);
  run.report('tasks', undefined);

  const state = store.snapshot();
  const services = servicesOn(state, run.args.Listing.VolumeIDs ?? []);
  const unready = services.filter((service) => serviceStatus(state, service) !== 'ready');
  if (services.length === 0) await run.log('No service is running on the data');
  for (const service of unready) {
    // A restore may repair a broken service, but a move does not.
    const isExpected = run.args.Listing.Kind === 'move' && UnreadyBefore.includes(service.label);
    await (isExpected ? run.warn : run.warnIncomplete)(...notReadyWarning(state, service, UnreadyBefore));
  }

  const interrupted = services.filter(({ label }) => !UnreadyBefore.includes(label));
  const isBack = interrupted.length > 0 && !interrupted.some((service) => unready.includes(service));
  const endMs = Math.max(...interrupted.map(({ label }) => readySinceMs.get(label) ?? 0));
  await run.save(() => ({
    OutageMs: isBack && StoppedMs ? Math.max(0, endMs - StoppedMs) : 0,
    NotReady: unready.map(({ label }) => label),
  }));
}

/** Polls until the services are stable or time is up. Returns since when each ready one has been ready, by label. */
async function watchServices(run: RelocationRun): Promise<Map<string, number>> {
  const { clock, store } = run.context;
  const beganMs = clock.monotonicMs();
  for (let readySinceMs = new Map<string, number>(); ; await clock.sleep(pollMs, run.signal)) {
    const state = store.snapshot();
    const nowMs = clock.nowMs();
    const ready = servicesOn(state, run.args.Listing.VolumeIDs ?? []).filter(
      (each) => serviceStatus(state, each) === 'ready',
    );
    readySinceMs = new Map(ready.map(({ label }) => [label, readySinceMs.get(label) ?? nowMs]));

    const waitedMs = clock.monotonicMs() - beganMs;
    const isStable = readySinceMs.values().every((sinceMs) => nowMs - sinceMs >= stableMs);
    if (waitedMs >= volumeReadyTimeoutMs || (isStable && !mayStillBecomeReady(run, state, waitedMs)))
      return readySinceMs;
  }
}

function mayStillBecomeReady(run: RelocationRun, state: StateReader, waitedMs: number): boolean {
  const ids = run.args.Listing.VolumeIDs ?? [];
  if (ids.some((id) => relocationsOf(state, id).length > 0)) return false;

  // A restore may repair a broken service, but a move does not.
  const ignored = run.args.Listing.Kind === 'move' ? run.stored().Data.UnreadyBefore : [];
  const statuses = unreadyServices(state, ids)
    .filter(({ label }) => !ignored?.includes(label))
    .map((service) => serviceStatus(state, service));
  return statuses.includes('starting') || (statuses.includes('unplaced') && waitedMs < placementWaitMs);
}

function notReadyWarning(
  state: StateReader,
  service: VolumeService,
  unreadyBefore: readonly string[],
): string[] {
  const status = serviceStatus(state, service);
  if (status === 'ready') return [];

  const { label, job } = service;
  const before = unreadyBefore.includes(label) ? ', and was not before' : '';
  const command = `serai job status -namespace=${job.Namespace} ${shellQuote(job.ID)}`;
  return [`The data is in place, but ${label} is not ready${before}: ${reasons[status]}. See "${command}"`];
}
