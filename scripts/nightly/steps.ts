// SPDX-License-Identifier: MPL-2.0
// The steps of `npm run nightly`: a few that run every night, and many that run weekly. Only exploring steps use new seeds.

import { randomInt } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { filesByPhase } from '../test/phases.ts';
import { suites } from '../test/suites.ts';
import { weeklyFiles } from '../test/weekly-files.ts';
import { hasFullVariant } from './full-tests.ts';

export interface Step {
  /** Its name in `--only`, in the table and in file names. */
  readonly id: string;
  /** The arguments of `node`. */
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Whether it tries new seeds. What it finds is reported, and does not fail the run. */
  readonly explores?: true;
}

const tests = 'packages/agent/test';
const machines = `${tests}/e2e/machines`;
const full = { SERAI_TEST_FULL: '1' };
const month = ['scripts/run-suite.ts', 'scenario', 'month'];
const database = ['scripts/run-suite.ts', 'scenario', 'database', '--rounds', '5', '--only'];
const simulation = [`${tests}/sim/run.ts`, '--from'];
const fuzz = ['scripts/fuzz.ts', '--requests', '300000', '--seed'];
const newSeed = (): string => String(randomInt(1, 1e9));
const peer = (name: string): string => resolve(`.cache/peers/${name}/bin/${basename(name)}`);

/** `scheduler` only records, and `traefik` only counts the tags in a user's job files. */
const conformance: readonly Step[] = suites
  .filter(({ kind, name }) => kind === 'conformance' && !['scheduler', 'traefik'].includes(name))
  .map(({ name }) => ({
    id: `conformance-${name}`,
    args: ['scripts/run-suite.ts', 'conformance', name, ...(name === 'compose' ? ['--behavior'] : [])],
    env: {
      COMPOSE_PROGRAM: peer('docker-compose'),
      TRAEFIK_PROGRAM: peer('traefik'),
      VAULT_PROGRAM: peer('current/vault'),
    },
  }));

/** The steps of every night, all of which must pass. */
export const nightlySteps: readonly Step[] = [
  ...conformance,
  {
    id: 'packages',
    args: ['scripts/test.ts', `${machines}/packages.test.ts`],
    env: { ...full, SERAI_ALL_PACKAGES: '1' },
  },
  { id: 'upgrade', args: ['scripts/run-suite.ts', 'scenario', 'upgrade'] },
  { id: 'user-scripts', args: ['scripts/run-suite.ts', 'scenario', 'user-scripts'] },
  { id: 'database-failover', args: [...database, 'backup,update,drain,cut,partition,standby'] },
  { id: 'database-recovery', args: [...database, 'blackout,volume,replace,restore'] },
  { id: 'vm', args: ['--test', `${tests}/hosts/vm-scenarios.ts`] },
  { id: 'sim', args: [...simulation, '1001', '--seeds', '200'] },
  { id: 'sim-projects', args: [...simulation, '1001', '--seeds', '500', '--projects'] },
];

const listedWeekly: readonly Step[] = [
  { id: 'regex', args: [`${tests}/fuzz/regex-growth.ts`] },
  { id: 'wine', args: ['--test', `${tests}/portable/wine.ts`] },
  { id: 'consul', args: ['--test', `${machines}/consul-guide.ts`, `${machines}/consul-servers.ts`] },
  { id: 'nomad', args: ['--test', `${machines}/mixed.ts`] },
  { id: 'fuzz', args: [...fuzz, '1'] },
  { id: 'tls', args: ['scripts/run-suite.ts', 'scenario', 'tls'] },
  { id: 'arm64', args: ['--test', `${tests}/hosts/arm64.ts`] },
  { id: 'mutate-permissions', args: ['scripts/mutate.ts', '--only', '^permission '] },
  { id: 'mutate-checks', args: ['scripts/mutate.ts', '--only', '^(?!permission |limit )'] },
  { id: 'mutate-limits', args: ['scripts/mutate.ts', '--only', '^limit '] },
  { id: 'month-week', args: [...month, 'week'] },
  { id: 'month-jobs', args: [...month, 'jobs', '--seed', '1'] },
  { id: 'month-store', args: [...month, 'store', '--seed', '1', '--size', '10'] },
  { id: 'month-apps', args: [...month, '--seed', '1'] },
  { id: 'explore-fuzz', args: [...fuzz, newSeed()], explores: true },
  { id: 'explore-sim', args: [...simulation, newSeed(), '--seeds', '250'], explores: true },
  {
    id: 'explore-projects',
    args: [...simulation, newSeed(), '--seeds', '500', '--projects'],
    explores: true,
  },
  { id: 'explore-month', args: [...month, '--runs', '2'], explores: true },
];

/** Returns a step for each test file with a process of its own, such as `e2e-compose`, and one for each other phase. */
function fullTestSteps(): Step[] {
  const texts = new Map<string, string>();
  const textOf = (file: string): string => {
    const text = texts.get(file) ?? (existsSync(file) ? readFileSync(file, 'utf8') : '');
    texts.set(file, text);
    return text;
  };
  const isListed = (file: string): boolean => nightlySteps.some(({ args }) => args.includes(file));
  return filesByPhase()
    .filter(({ phase }) => !['architecture', 'tooling'].includes(phase.name))
    .flatMap(({ phase, files }) => {
      const idOf = (file: string): string =>
        phase.filesPerProcess === 1
          ? `${basename(dirname(file))}-${basename(file, '.test.ts')}`
          : `${phase.name.replaceAll(' ', '-')}-tests`;
      const longer = files.filter(
        (file) => !isListed(file) && (weeklyFiles.includes(file) || hasFullVariant(file, textOf)),
      );
      return [...Map.groupBy(longer, idOf)].map(([id, own]) => ({
        id,
        args: ['scripts/test.ts', ...own],
        env: full,
      }));
    });
}

/** Returns the weekly steps, roughly the shortest first. The working directory must be the repository's root. */
export const weeklySteps = (): Step[] => [...fullTestSteps().reverse(), ...listedWeekly];

export const allSteps = (): Step[] => [...nightlySteps, ...weeklySteps()];
