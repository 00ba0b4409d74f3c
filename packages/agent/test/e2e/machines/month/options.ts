// SPDX-License-Identifier: MPL-2.0
// The command line of `npm run scenario month`.

import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { seededRandom } from '#base';
import { keepParts } from './shorten.ts';
import type { StageSetup, Track } from './track.ts';

export type Run = Pick<StageSetup, 'seed' | 'steps'>;

export interface Options {
  readonly track: Track;
  readonly runs: readonly Run[];
  readonly onlyPrints: boolean;
  readonly shortens: boolean;
}

/** The most runs that `--shorten` tries. */
export const maxShortenAttempts = 30;
/** The highest value of `--runs` and `--size`. */
const maxCount = 10_000;

export function helpOf(tracks: readonly Track[]): string {
  const described = tracks.flatMap(({ name, summary, size, kinds }, i) => [
    `\n${name}${i === 0 ? ' (default)' : ''}: ${summary}`,
    ...(size ? [`  --size counts ${size.unit} (default ${size.usual})`] : []),
    ...Object.entries(kinds).map(([kind, what]) => `  ${kind.padEnd(16)} ${what}`),
  ]);
  return `npm run scenario month -- [TRACK] [options]

  --seed N         repeat an earlier run (default: a new seed)
  --runs N         run N consecutive seeds
  --size N         the length of each run
  --only A,B       keep only these kinds in the steps
  --steps 'A B,C'  take these steps instead of generated ones
  --print          only print the steps
  --shorten        reduce the first failure to the steps that it needs, in up to ${maxShortenAttempts} more runs
${described.join('\n')}`;
}

/** @throws if an option or a step is invalid */
export function readOptions(args: string[], tracks: readonly Track[]): Options {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      seed: text,
      runs: text,
      size: text,
      only: text,
      steps: text,
      print: flag,
      shorten: flag,
    },
  });
  const name = positionals.join(' ');
  const track = name === '' ? tracks[0] : tracks.find((each) => each.name === name);
  if (!track) throw new Error(`there is no track "${name}"`);
  const given = values.steps?.split(/\s+/).filter((step) => step !== '');
  if (values.size !== undefined && (given || !track.size))
    throw new Error(`--size does not apply to ${given ? '--steps' : track.name}`);
  for (const step of given ?? [])
    for (const part of track.hasPlainSteps ? [step] : step.split(',')) knownKind(track, kindOf(track, part));
  const only = values.only?.split(',').map((kind) => knownKind(track, kind));
  const size = integer('--size', values.size, 1, maxCount) ?? track.size?.usual ?? 0;
  const first = integer('--seed', values.seed, 0, 2 ** 32) ?? randomInt(1_000_000);
  const runs = Array.from({ length: integer('--runs', values.runs, 1, maxCount) ?? 1 }, (_, i) => {
    const seed = first + i;
    const steps = given ?? track.generate(seededRandom(seed), size);
    return { seed, steps: only ? keepParts(steps, (part) => only.includes(kindOf(track, part))) : steps };
  });
  if (runs.every(({ steps }) => steps.length === 0)) throw new Error('these options leave no step to take');
  return { track, runs, onlyPrints: values.print, shortens: values.shorten };
}

export function replayCommand({ track }: Options, { seed, steps }: Run): string {
  const quoted = `'${steps.join(' ').replaceAll("'", "'\\''")}'`;
  return `npm run scenario month -- ${track.name} --seed ${seed} --steps ${quoted}`;
}

function integer(option: string, text: string | undefined, least: number, most: number): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d+$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text);
  throw new Error(`${option} ${text}: expected an integer from ${least} to ${most}`);
}

function kindOf(track: Track, part: string): string {
  if (track.hasPlainSteps) return part;
  try {
    return track.kindOf?.(part) ?? part.replace(/=.*/, '');
  } catch (cause) {
    throw new Error(`"${part}": ${cause instanceof Error ? cause.message : cause}`, { cause });
  }
}

function knownKind(track: Track, kind: string): string {
  if (!Object.hasOwn(track.kinds, kind)) throw new Error(`${track.name} has no "${kind}"`);
  return kind;
}
