// SPDX-License-Identifier: MPL-2.0

import { Secret, systemRandom } from '#base';

const gossipKeyBytes = 32;

/** Base64, as server.encrypt takes it. */
export function newGossipKey(): Secret {
  return new Secret(Buffer.from(systemRandom.bytes(gossipKeyBytes)).toString('base64'));
}
