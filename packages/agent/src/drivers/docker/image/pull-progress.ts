// SPDX-License-Identifier: MPL-2.0
// Aggregates the per-layer progress of an image pull. Pure.

const megabyte = 1024 * 1024;
/** Statuses of a layer whose download has finished. */
const fetched = ['Download complete', 'Verifying Checksum', 'Extracting', 'Pull complete', 'Already exists'];

interface PullLine {
  readonly id?: string;
  readonly status?: string;
  readonly progressDetail?: { readonly current?: number; readonly total?: number };
}

interface Layer {
  readonly status: string;
  readonly currentBytes: number;
  readonly totalBytes: number;
}

/** Sums up the progress messages of a Docker image pull. */
export class PullProgress {
  readonly #layers = new Map<string, Layer>();

  add(value: unknown): void {
    const { id, status = '', progressDetail = {} } = value as PullLine;
    // The first line names the tag, and the last ones give the result.
    if (id === undefined || status.startsWith('Pulling from')) return;
    const before = this.#layers.get(id);
    const isDownload = status === 'Downloading';
    this.#layers.set(id, {
      status,
      currentBytes: isDownload ? (progressDetail.current ?? 0) : (before?.currentBytes ?? 0),
      totalBytes: isDownload ? (progressDetail.total ?? 0) : (before?.totalBytes ?? 0),
    });
  }

  /** Whether only unpacking remains, during which the daemon may be silent for minutes. */
  get isFetched(): boolean {
    const layers = [...this.#layers.values()];
    return layers.length > 0 && layers.every(({ status }) => fetched.includes(status));
  }

  /** `2 of 5 layers, 40 of 120 MB` */
  get text(): string {
    const layers = [...this.#layers.values()];
    const done = layers.filter(({ status }) => fetched.includes(status));
    const sum = (of: (layer: Layer) => number): number =>
      Math.round(layers.reduce((bytes, layer) => bytes + of(layer), 0) / megabyte);
    const current = sum((layer) => (done.includes(layer) ? layer.totalBytes : layer.currentBytes));
    return `${done.length} of ${layers.length} layers, ${current} of ${sum(({ totalBytes }) => totalBytes)} MB`;
  }
}
