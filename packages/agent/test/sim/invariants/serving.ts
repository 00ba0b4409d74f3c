// SPDX-License-Identifier: MPL-2.0
// A job that has not served for a minute appears in `attention`. The machines' processes decide whether it serves, not
// the state. The minute starts again while the server can't know: it is down, can't write, or its clock has jumped.

import { type AttentionItem, type Job, make, Overview_Attention } from '@serai/api';
import { isProjectJob, runsOnce } from '#model';
import type { Server } from '#server';
import type { SimTime } from '#testing';
import type { Machine } from '../machine.ts';
import type { ServerProcess } from '../server-process.ts';

const noticeWithinMs = 60_000;
/** Most outages are shorter than this, so the server is not asked about them. */
const askAfterMs = 20_000;

interface ServingDependencies {
  readonly time: SimTime;
  readonly server: ServerProcess;
  readonly machines: readonly Machine[];
  readonly token: () => string;
  readonly violation: (rule: string, detail: string) => void;
}

const shouldServe = ({ Type, Stop, TaskGroups }: Job): boolean =>
  !Stop && (Type === 'service' || Type === 'system') && (TaskGroups ?? []).some(({ Count }) => Count > 0);

/** Each service of a project must serve. Of another job, any group will do. */
const subjectsOf = (job: Job): string[] =>
  isProjectJob(job)
    ? (job.TaskGroups ?? [])
        .filter((group) => !runsOnce(group))
        .map(({ Name }) => `${job.Namespace}/${job.ID}/${Name}`)
    : [job.ID];

const isAbout = (item: AttentionItem, subject: string): boolean =>
  item.Object === 'job' && (item.ID === subject || subject.startsWith(`${item.Namespace}/${item.ID}/`));

export class ServingCheck {
  readonly #deps: ServingDependencies;
  /** When each job that should serve last did, or was last listed, by ID. */
  #notedMs = new Map<string, number>();
  #epoch = '';

  constructor(dependencies: ServingDependencies) {
    this.#deps = dependencies;
  }

  /** Call it every few seconds. */
  sample(): void {
    const { time, server: process, machines } = this.#deps;
    const { server, lives, offsetMs, disk } = process;
    const { syncError, writeError, nameError, capacity } = disk.faults;
    const epoch = `${lives} ${offsetMs}`;
    const isBlind = epoch !== this.#epoch || syncError + writeError + nameError > 0 || capacity < 1e12;
    this.#epoch = epoch;
    const before = isBlind ? new Map<string, number>() : this.#notedMs;
    const jobs = [...(server?.context.store.snapshot().jobs() ?? [])].filter(shouldServe);
    const noted = new Map(jobs.flatMap(subjectsOf).map((id) => [id, before.get(id) ?? time.nowMs]));
    this.#notedMs = noted;
    for (const { processes } of machines)
      for (const { jobId, namespace, group, container, exit, startedMs } of processes.values())
        this.#note(container ? `${namespace}/${jobId}/${group}` : jobId, exit ? startedMs : time.nowMs);
    if (server && [...noted.values()].some((ms) => time.nowMs - ms >= askAfterMs)) void this.#ask(server);
  }

  #note(jobId: string, atMs: number): void {
    const known = this.#notedMs.get(jobId);
    if (known !== undefined && known < atMs) this.#notedMs.set(jobId, atMs);
  }

  async #ask(server: Server): Promise<void> {
    const { time, server: process, violation } = this.#deps;
    const askedMs = time.nowMs;
    const args = make(Overview_Attention.request, {
      Region: 'global',
      Namespace: '*',
      AuthToken: this.#deps.token(),
    });
    const items = await server
      .localCaller()
      .call(Overview_Attention, args)
      .then(
        ({ Attention }): readonly AttentionItem[] => Attention?.Items ?? [],
        (): readonly AttentionItem[] => [],
      );
    if (process.server !== server) return;
    for (const [id, notedMs] of this.#notedMs) {
      // A server that can't write says so, and that stands for all jobs.
      if (items.some((item) => item.Object === 'server' || isAbout(item, id))) this.#note(id, askedMs);
      else if (askedMs - notedMs > noticeWithinMs)
        violation('unnoticed', `${id} has not served for a minute, and attention does not list it`);
    }
  }
}
