// SPDX-License-Identifier: MPL-2.0
// A current Docker with the defaults of version 29: the containerd image store, BuildKit, and no API older than 1.44.
// `scripts/test-programs.ts` fetches it. The host's Docker has the classic store.

import { existsSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';

const directory = join(import.meta.dirname, '../../../../../.cache/peers/docker/bin');

export const hasCurrentDocker = existsSync(directory);

interface CurrentDocker {
  /** The directory that must come first on the PATH of the daemon and its clients. */
  readonly bin: string;
  /** The daemon's variables and flags. */
  readonly env: Readonly<Record<string, string>>;
  readonly flags: readonly string[];
}

/** Links the programs into `.local/bin` of a home directory, and adds buildx to its Docker configuration. */
export function installCurrentDocker(home: string): CurrentDocker {
  const bin = join(home, '.local/bin');
  for (const name of readdirSync(directory)) {
    const to = name === 'docker-buildx' ? join(home, '.docker/cli-plugins') : bin;
    mkdirSync(to, { recursive: true });
    if (!existsSync(join(to, name))) symlinkSync(join(directory, name), join(to, name));
  }
  return { bin, env: { DOCKER_MIN_API_VERSION: '1.44' }, flags: ['--feature=containerd-snapshotter=true'] };
}
