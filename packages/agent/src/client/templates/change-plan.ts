// SPDX-License-Identifier: MPL-2.0
// Decides how a task is notified when its rendered templates change. Pure.

import type { Template } from '@serai/api';

export type ChangeScript = NonNullable<Template['ChangeScript']>;

export interface ChangePlan {
  /** a new process finds everything new: then nothing else is needed */
  readonly restart: boolean;
  readonly signals: readonly string[];
  readonly scripts: readonly ChangeScript[];
  /** tasks that share the data wait for a random part of this, so that they don't all begin at once */
  readonly splayMs: number;
}

const nsPerMs = 1_000_000;

type Changed = Pick<Template, 'ChangeMode' | 'ChangeSignal' | 'ChangeScript' | 'Splay'>;

export function planChange(templates: readonly Changed[]): ChangePlan {
  const telling = templates.filter(({ ChangeMode }) => ChangeMode !== 'noop');
  const restart = telling.some(({ ChangeMode }) => ChangeMode === 'restart');
  const signals = telling.filter(({ ChangeMode }) => ChangeMode === 'signal');
  return {
    restart,
    signals: restart ? [] : [...new Set(signals.map(({ ChangeSignal }) => ChangeSignal.toUpperCase()))],
    scripts: restart
      ? []
      : telling.flatMap(({ ChangeMode, ChangeScript }) => (ChangeMode === 'script' && ChangeScript) || []),
    splayMs: Math.max(0, ...telling.map(({ Splay }) => Splay / nsPerMs)),
  };
}
