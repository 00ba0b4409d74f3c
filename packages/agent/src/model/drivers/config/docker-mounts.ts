// SPDX-License-Identifier: MPL-2.0
// Finds the mounts of a Docker task that the daemon would refuse. Pure.

import { type ConfigProblem, hasRuntimeVariable, quoteConfigValue as quoted } from './config-schema.ts';

interface Mount {
  readonly type: string;
  readonly source: string;
  readonly target: string;
}

interface Mounts {
  readonly volumes: readonly string[];
  readonly mount: readonly Mount[];
  readonly mounts: readonly Mount[];
}

/** A mount can't replace these. It can replace `/secrets`, which many images use for their own files. */
const taskDirectories = ['/alloc', '/local'];

/** Returns the problems of a Docker task's `volumes`, `mount` and `mounts` that involve more than one value. */
export function dockerMountProblems(config: Mounts): ConfigProblem[] {
  const blocks = (['mount', 'mounts'] as const).flatMap((key) =>
    config[key].map((mount, index) => ({ ...mount, path: [key, index] })),
  );
  const problems: ConfigProblem[] = blocks
    .filter(({ type, source }) => type === 'volume' && source.startsWith('/'))
    .map(({ source, path }) => ({
      path: [...path, 'source'],
      message: `${quoted(source)} is not the name of a volume; to mount a path, set type = "bind"`,
    }));
  const targets = [
    ...config.volumes.map((entry, index) => ({
      target: entry.split(':')[1] ?? '',
      path: ['volumes', index],
    })),
    ...blocks.map(({ target, path }) => ({ target, path: [...path, 'target'] })),
  ];
  const seen = new Set<string>();
  for (const { target, path } of targets) {
    if (!target.startsWith('/') || hasRuntimeVariable(target)) continue;
    const normalized = `/${target.split('/').filter(Boolean).join('/')}`;
    const message = targetError(normalized, seen);
    if (message !== undefined) problems.push({ path, message });
    seen.add(normalized);
  }
  return problems;
}

function targetError(target: string, earlier: ReadonlySet<string>): string | undefined {
  if (target === '/') return 'the target of a mount must not be "/"';
  if (taskDirectories.includes(target))
    return `a directory of the task is already mounted at ${quoted(target)}; use another target`;
  return earlier.has(target) ? `more than one mount has the target ${quoted(target)}` : undefined;
}
