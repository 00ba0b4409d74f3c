// SPDX-License-Identifier: MPL-2.0
// Reads command lines that were written for Docker Compose, and builds those that messages suggest. Pure.

import { shellQuote } from '#base';
import type { Flags } from './flags.ts';

/** What to use instead of the commands of Docker Compose that `serai compose` lacks. */
const otherCommands: ReadonlyMap<string, string> = new Map([
  ['attach', 'use "serai compose logs -f" for output, or "serai compose exec" for a terminal.'],
  ['bridge', '"serai import compose" converts a project to a job file.'],
  ['commit', 'build the image from a Dockerfile with "serai compose build".'],
  ['convert', 'use "serai compose config".'],
  ['create', '"serai compose build" prepares the images, and "serai compose up" creates the containers.'],
  [
    'events',
    '"serai operation list" shows the changes of a project, and "serai alloc status" the events of an instance.',
  ],
  ['export', '"serai compose cp SERVICE:PATH -" writes a tar archive.'],
  ['images', 'use "serai compose config -images", or "serai image list -running" for those that run.'],
  ['pause', 'use "serai compose stop".'],
  ['port', '"serai compose ps" lists the published ports.'],
  ['publish', 'use "docker compose publish", which needs no cluster.'],
  ['push', '"serai compose build" pushes images to the servers. For a registry, use "docker compose push".'],
  ['stats', 'use "serai alloc status -stats" with an ID from "serai compose ps -q".'],
  ['top', 'use "serai compose exec SERVICE ps".'],
  ['unpause', 'use "serai compose start".'],
  ['volumes', 'use "serai volume status".'],
  ['wait', '"serai compose run SERVICE" waits for a service, and exits with its code.'],
  ['watch', 'run "serai compose up" after a change.'],
]);

const runInstead = 'use "serai compose run SERVICE", which exits with its code';
const inFile = (key: string): string => `set "${key}" in the Compose file`;
const forward = 'a run publishes no ports: use "serai alloc port-forward"';
const background = 'use "serai compose run -d"';

/** The same for flags, by command and flag. */
const otherFlags: ReadonlyMap<string, string> = new Map([
  ['build ssh', inFile('build.ssh')],
  ['down rmi', '-purge deletes the images, together with the volumes and secrets'],
  ['exec d', background],
  ['exec detach', background],
  ['exec privileged', inFile('privileged')],
  ['pull ignore-pull-failures', 'name the services to pull, or give the others "pull_policy: never"'],
  ['run cap-add', inFile('cap_add')],
  ['run cap-drop', inFile('cap_drop')],
  ['run env-from-file', inFile('env_file')],
  ['run label', inFile('labels')],
  ['run name', '-detach prints the name of the run'],
  ['run P', forward],
  ['run publish', forward],
  ['run service-ports', forward],
  ['up abort-on-container-exit', runInstead],
  ['up abort-on-container-failure', runInstead],
  ['up exit-code-from', runInstead],
  ['up no-recreate', 'use "serai compose start"'],
  ['up no-start', 'use "serai compose build"'],
]);

/** Returns what to use instead of a command of Docker Compose, given the words after `serai`. */
export const composeEquivalent = ([group, verb = '']: readonly string[]): string | undefined =>
  group === 'compose' ? otherCommands.get(verb) : undefined;

/** Returns what to use instead of a flag that Docker Compose has for a command such as `compose up`. */
export const composeFlagEquivalent = (command: string, flag: string): string | undefined =>
  otherFlags.get(`${command.replace('compose ', '')} ${flag}`);

/** Matches the flags that can come before the command and take no value. */
const switches = /^--?(compatibility|dry-run|verbose|no-color|force-color|tls-skip-verify|insecure)$/;

/** Moves the flags between `compose` and its command behind the command. Other lines stay as they are. */
export function withComposeCommandFirst(argv: readonly string[]): readonly string[] {
  if (argv[0] !== 'compose') return argv;
  const flags = [] as string[];
  const rest = argv.slice(1);
  while (/^--?[^-]/.test(rest[0] ?? '')) {
    // After "logs", -f means -follow.
    const flag = (rest.shift() ?? '').replace(/^-f(?==|$)/, '-file');
    flags.push(flag, ...(flag.includes('=') || switches.test(flag) ? [] : rest.splice(0, 1)));
  }
  const command = rest.splice(0, rest[0] === 'env' ? 2 : 1);
  return command.length === 0 ? argv : ['compose', ...command, ...flags, ...rest];
}

/** Returns the flags that have selected a Compose project, as shell words. */
export const selectingFlags = ({ inOrder }: Flags<never>): string[] =>
  inOrder
    .filter(({ name }) =>
      ['namespace', 'project-name', 'project-directory', 'file', 'env-file'].includes(name),
    )
    .map(({ name, value }) => `-${name}=${shellQuote(value)}`);

/** Builds a `serai compose` command for the project of the running one. */
export const suggested = (
  { composeFlags = [] }: { readonly composeFlags?: readonly string[] },
  words: string,
): string => ['serai compose', ...composeFlags, words].join(' ');
