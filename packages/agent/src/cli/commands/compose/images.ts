// SPDX-License-Identifier: MPL-2.0
// `serai compose build` and `pull`.

import { composeBuild, composeNames, composePull, withClusterValues } from '#compose';
import type { ApiFlag } from '../../api-flags.ts';
import { type CommandContext, defineCommand } from '../../command.ts';
import { connect } from '../../connection/api.ts';
import type { Flags } from '../../flags.ts';
import {
  composeEnvPairs,
  composeGlobalFlags,
  composeProfileFlag,
  ignoredSwitch,
  readWithProfiles,
  withOutputOnStderr,
} from './project.ts';
import { upSession } from './up.ts';

const imageFlags = {
  ...composeGlobalFlags,
  ...composeProfileFlag,
  quiet: { kind: 'bool', alias: 'q', help: 'Print nothing to standard output.' },
} as const;

/** Reads the project's files and connects. With `-quiet`, the session prints only to stderr. */
async function openProject(outer: CommandContext, flags: Flags<keyof typeof imageFlags | ApiFlag>) {
  const context = flags.bool('quiet') ? withOutputOnStderr(outer) : outer;
  const source = await readWithProfiles(context, flags);
  const { job: id } = composeNames(source);
  const session = upSession(connect(context, flags), context, { id, verbose: false });
  return { source: await withClusterValues(session, source), session };
}

/** The `serai compose build` command. */
export const build = defineCommand({
  usage: 'compose build [options] [<service>...]',
  help: `
Builds the images of services, or all of a project, and pushes them to the servers. Nothing that runs changes. Until the
next release, "compose run" in this directory takes these services from the files. It and "compose up" build again,
from the cache.`,
  flags: {
    ...imageFlags,
    pull: { kind: 'bool', help: 'Pull newer base images.' },
    'build-arg': {
      kind: 'list',
      hint: 'key=value',
      help: 'Build argument. This machine keeps it until the next "build" or "up -build", or until the files change it.',
    },
    'no-cache': { kind: 'bool', help: 'Do not use the build cache.' },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, named) => {
    const { source, session } = await openProject(context, flags);
    const built = await composeBuild(session, source, {
      named,
      args: Object.fromEntries(
        composeEnvPairs(flags.list('build-arg'), context.env).map((pair) => pair.split(/=(.*)/s, 2)),
      ),
      pull: flags.bool('pull'),
      noCache: flags.bool('no-cache'),
    });
    session.step(built.length > 0 ? `Built ${built.join(', ')}` : 'There is nothing to build');
    return 0;
  },
});

/** The `serai compose pull` command. */
export const pull = defineCommand({
  usage: 'compose pull [options] [<service>...]',
  help: `
Pulls the images of services, or all of a project, and exits with 1 if one cannot be had. Nothing that runs changes. The
next "compose up", and a "compose run" in this directory, use the newest images of these tags.`,
  flags: { ...imageFlags, 'ignore-buildable': ignoredSwitch },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, named) => {
    const { source, session } = await openProject(context, flags);
    const pulled = await composePull(session, source, named);
    if (!flags.bool('quiet'))
      session.step(
        pulled.length > 0
          ? `The next release uses the newest images of ${pulled.join(', ')}`
          : 'There is nothing to pull',
      );
    return 0;
  },
});
