// SPDX-License-Identifier: MPL-2.0
// Tracks a task's exec sessions, and kills them when the task exits if no cgroup does so.

import type { SupervisedTask, SupervisorSession } from '#supervisor';
import type { ExecSession } from '../contract.ts';

/** Tracks a task's exec sessions, and kills them when the task exits. */
export class ExecSessions {
  readonly #process: SupervisedTask;
  readonly #open = new Set<SupervisorSession>();
  /** Watches for the task's exit while any session is open. */
  #watch: AbortController | undefined;

  constructor(process: SupervisedTask) {
    this.#process = process;
  }

  add(session: SupervisorSession): ExecSession {
    this.#open.add(session);
    this.#watchTask();
    const ended = session.wait().finally(() => {
      this.#open.delete(session);
      if (this.#open.size > 0) return;
      this.#watch?.abort();
      this.#watch = undefined;
    });
    return {
      stdin: session.stdin,
      stdout: session.stdout,
      stderr: session.stderr,
      resize: (size) => session.resize(size),
      kill: () => session.kill(),
      wait: async () => ({ ...(await ended), oomKilled: false }),
    };
  }

  killAll(): void {
    for (const session of this.#open) session.kill();
  }

  #watchTask(): void {
    if (this.#watch) return;
    this.#watch = new AbortController();
    this.#process.wait(this.#watch.signal).then(
      () => this.killAll(),
      // The watch was aborted.
      () => {},
    );
  }
}
