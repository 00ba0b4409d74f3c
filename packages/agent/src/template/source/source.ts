// SPDX-License-Identifier: MPL-2.0
// Where templates get their data. The client gives each task its own sources, which ask with the task's rights; this
// module knows none of them.
//
//   one source for each name in `SourceName`; the client calls `watch` once for each dependency, whichever and however
//   many templates of the task use it, and ends it by the signal when none does any more.
//
// Rules for a source:
//   - `watch` yields the present value as soon as it has it, then each new one, and goes on until the signal is aborted.
//     It may yield an equal value again: nothing comes of that.
//   - `index` does not fall while one watch lasts: a reading with a smaller one is older than what is known, and left out.
//   - It throws an AppError when it can't answer. The caller waits and begins anew, as `vault_retry`, `consul_retry` and
//     `nomad_retry` of the agent say: so a source does not try again by itself, nor end a task. What is known stays in use
//     meanwhile. `denied` says that the task may not read it: after 30 s at the latest it is asked again.
//   - The text of an error may be shown to users: it says what was asked and why it failed, never a value.
//   - A lease is the source's to renew, for as long as the watch lasts. When it can't be renewed any more, the source gets
//     the secret anew and yields it; the template then tells the task as its `change_mode` says. At the signal it
//     leaves the lease alone: the task may live on under the next agent, and leases end with the task's token.

import type { Dependency } from './dependency.ts';

export interface Reading {
  /** grows with each change */
  readonly index: number;
  /** plain data without class instances, of the shape that `Dependency` gives for its kind; null: it is known not to be there */
  readonly value: unknown;
}

export interface TemplateSource {
  watch(dependency: Dependency, signal: AbortSignal): AsyncIterable<Reading>;
}
