// SPDX-License-Identifier: MPL-2.0

import { Secret, systemRandom } from '#base';

const gossipKeyBytes = 32;

/** Generates a random gossip key, in base64 as `server.encrypt` expects. */
export function newGossipKey(): Secret {
  return new Secret(Buffer.from(systemRandom.bytes(gossipKeyBytes)).toString('base64'));
}
