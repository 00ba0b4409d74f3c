// SPDX-License-Identifier: MPL-2.0
// The failures that a lost machine explains, in the simulation and on real machines.

/** The errors that say that a node is missing, or that what ran there is in doubt. */
export const lostNodeErrors: readonly RegExp[] = [
  /no node can run /,
  /node \S+ is (down|no longer in the cluster)|take volume .* it is down|is not on a node that is ready/,
  /No path to node|node \S+ does not respond|node \S+ rpc error: |is being deleted on node /,
  /allocation \w+ still uses the volume/,
  /(group|service) "migrate" did not complete/,
  /did not become ready after its move/,
];
