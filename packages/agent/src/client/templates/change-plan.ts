// SPDX-License-Identifier: MPL-2.0
// Decides how a task is notified when its rendered templates change. Pure.

import type { Template } from '@serai/api';

/** A template's `change_script` block. */
export type ChangeScript = NonNullable<Template['ChangeScript']>;

/** The restart, signals or scripts that a task gets, according to `change_mode`, after its templates changed. */
export interface ChangePlan {
  /** A restart makes signals and scripts unnecessary. */
  readonly restart: boolean;
  readonly signals: readonly string[];
  readonly scripts: readonly ChangeScript[];
  /** The maximum random delay, so that tasks that share the data do not all react at once. */
  readonly splayMs: number;
}

const nsPerMs = 1_000_000;

type Changed = Pick<Template, 'ChangeMode' | 'ChangeSignal' | 'ChangeScript' | 'Splay'>;

/** Combines the `change_mode` settings of a task's changed templates into the restart, signals or scripts to apply. */
export function planChange(templates: readonly Changed[]): ChangePlan {
  const notifying = templates.filter(({ ChangeMode }) => ChangeMode !== 'noop');
  const restart = notifying.some(({ ChangeMode }) => ChangeMode === 'restart');
  const signals = notifying.filter(({ ChangeMode }) => ChangeMode === 'signal');
  return {
    restart,
    signals: restart ? [] : [...new Set(signals.map(({ ChangeSignal }) => ChangeSignal.toUpperCase()))],
    scripts: restart
      ? []
      : notifying.flatMap(({ ChangeMode, ChangeScript }) => (ChangeMode === 'script' && ChangeScript) || []),
    splayMs: Math.max(0, ...notifying.map(({ Splay }) => Splay / nsPerMs)),
  };
}
