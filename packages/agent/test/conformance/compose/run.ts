// SPDX-License-Identifier: MPL-2.0
// `npm run conformance compose -- DIRECTORY…`: converts every Compose file below the
// directories, has a real server validate its job, and compares its meaning with `docker compose config`. Nothing is run.
// COMPOSE_PROGRAM names the Compose binary (default: docker-compose).
// --behavior runs behavior.ts instead.

import { spawnSync } from 'node:child_process';
import { globSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { composeJobOf, convertCompose, projectFiles, readProjectEnv } from '#compose';
import { toApiJob } from '#jobspec';
import { Stage } from '../../e2e/stage/stage.ts';
import { differencesInMeaning, type ResolvedProject } from './meaning.ts';

const targetShare = 0.95;
const program = process.env['COMPOSE_PROGRAM'] ?? 'docker-compose';
const { values, positionals } = parseArgs({
  options: { behavior: { type: 'boolean' } },
  allowPositionals: true,
});
if (values.behavior)
  process.exitCode =
    spawnSync(process.execPath, [resolve(import.meta.dirname, 'behavior.ts')], { stdio: 'inherit' }).status ??
    1;
else if (positionals.length === 0)
  throw new Error('name directories with Compose files, such as a clone of docker/awesome-compose');

type Outcome = 'rejected by Compose' | 'needs a build' | 'not valid' | 'valid' | 'valid, but differs';

async function examine(path: string, api: string): Promise<readonly [Outcome, ...details: string[]]> {
  const directory = dirname(path);
  const env = { HOME: process.env['HOME'] ?? '/', PWD: directory };
  const peer = spawnSync(program, ['-f', path, 'config', '--format', 'json'], {
    cwd: directory,
    env: { ...env, PATH: process.env['PATH'] },
    encoding: 'utf8',
  });
  if (peer.error)
    throw new Error(`cannot run ${program}: install it from conda-forge and set COMPOSE_PROGRAM`);
  if (peer.status !== 0) return ['rejected by Compose'];
  const resolved = JSON.parse(peer.stdout) as ResolvedProject;
  if (Object.values(resolved.services).some(({ build, image }) => build && !image)) return ['needs a build'];
  try {
    const variables = readProjectEnv(directory, undefined, env);
    const stack = convertCompose({
      text: readFileSync(path, 'utf8'),
      variables,
      directoryName: basename(directory),
      node: { hostname: 'here' },
      files: projectFiles(directory, variables),
    });
    const { spec, job } = composeJobOf(stack, directory);
    const response = await fetch(`${api}/v1/validate/job`, {
      method: 'PUT',
      body: JSON.stringify(toApiJob(spec)),
    });
    const error = response.ok ? ((await response.json()) as { Error: string }).Error : await response.text();
    if (error) return ['not valid', error];
    const differences = differencesInMeaning(resolved, stack, job);
    return differences.length > 0 ? ['valid, but differs', ...differences] : ['valid'];
  } catch (error) {
    return ['not valid', String(error)];
  }
}

if (positionals.length > 0) {
  const cleanups: (() => unknown)[] = [];
  const stage = new Stage({ after: (work) => void cleanups.push(work as () => unknown) });
  const counts = new Map<Outcome, number>();
  try {
    // Without a client, no node denies a permission that a job asks for.
    const agent = await stage.agent({ hcl: 'client { enabled = false }\ncatalog { enabled = true }' });
    const paths = positionals.flatMap((each) => globSync(`${resolve(each)}/**/*.{yml,yaml}`)).sort();
    for (const path of paths.filter(
      (each) => statSync(each).isFile() && /^services:/m.test(readFileSync(each, 'utf8')),
    )) {
      const [outcome, ...details] = await examine(path, agent.env['NOMAD_ADDR'] ?? '');
      counts.set(outcome, (counts.get(outcome) ?? 0) + 1);
      if (details.length > 0) console.log([`${outcome}: ${path}`, ...details].join('\n  '));
    }
  } finally {
    for (const cleanup of cleanups) await cleanup();
  }
  for (const [outcome, count] of counts) console.log(`${String(count).padStart(5)} ${outcome}`);
  const valid = (counts.get('valid') ?? 0) + (counts.get('valid, but differs') ?? 0);
  const total = valid + (counts.get('not valid') ?? 0);
  console.log(
    `${valid} of the ${total} files that need no build validate: ${((100 * valid) / total).toFixed(1)} %`,
  );
  process.exitCode = valid / total >= targetShare && !counts.has('valid, but differs') ? 0 : 1;
}
