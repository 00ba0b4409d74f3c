// SPDX-License-Identifier: MPL-2.0
// Reports the progress or stall of a long artifact download as task events. They are infrequent, because a task keeps
// only ten.

import type { Clock } from '#base';

/** Delay in milliseconds of the first report. Each later one comes at three times the elapsed time. */
const firstMs = 10_000;
const factor = 3;
const mib = 1024 * 1024;

/** The bytes of an artifact that were downloaded, and the total if known. */
export interface Progress {
  readonly bytes: number;
  readonly totalBytes: number | null;
}

/** Periodically reports an artifact download's progress through `report` until `stop` is called. */
export function followProgress(
  name: string,
  { clock, report }: { readonly clock: Clock; readonly report: (text: string) => void },
): { readonly update: (progress: Progress) => void; readonly stop: () => void } {
  let latest: Progress | undefined;
  const reportAfter = (ms: number): ReturnType<Clock['after']> =>
    clock.after(
      ms === firstMs ? ms : ms - ms / factor,
      () => {
        report(`${name}: ${textOf(latest)} after ${ms / 1000} s`);
        timer = reportAfter(ms * factor);
      },
      { unref: true },
    );
  let timer = reportAfter(firstMs);
  return {
    update: (progress) => {
      latest = progress;
    },
    stop: () => timer.cancel(),
  };
}

function textOf(progress: Progress | undefined): string {
  if (!progress || progress.bytes === 0) return 'no data received';
  const { bytes, totalBytes } = progress;
  if (bytes < mib) return 'less than 1 MiB';
  return `${Math.floor(bytes / mib)}${totalBytes === null ? '' : ` of ${Math.ceil(totalBytes / mib)}`} MiB`;
}
