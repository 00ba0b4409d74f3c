// SPDX-License-Identifier: MPL-2.0
// Finds services that share a group's network although their images expose the same port, which the Compose file omits.

import type { ConvertedStack } from '#migrate';

/** Describes the probable port conflicts in a Compose project's groups. `exposedBy` returns the ports of an image. */
export async function imagePortConflicts(
  groups: ConvertedStack['groups'],
  exposedBy: (image: string) => Promise<readonly number[] | undefined>,
): Promise<string[]> {
  const conflicts: string[] = [];
  for (const group of groups.filter(({ length }) => length > 1)) {
    const owners = new Map<number, string>();
    for (const { name, ports: listed, defaultImage } of group) {
      const ports =
        listed.length > 0 || defaultImage === undefined ? listed : ((await exposedBy(defaultImage)) ?? []);
      const port = ports.find((each) => owners.has(each));
      if (port !== undefined)
        conflicts.push(
          `${owners.get(port)} and ${name} would share a network, and both seem to listen on port ${port}. List the port that each listens on in its "expose": equal ports put them in separate groups`,
        );
      for (const each of ports) owners.set(each, name);
    }
  }
  return conflicts;
}
