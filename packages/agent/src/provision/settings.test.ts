// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withSettings } from './settings.ts';

const file = `datacenter = "dc1"
bind_addr  = "10.0.0.1"

client {
  enabled = true
}

plugin "raw_exec" {
  config {
    enabled = false # mine
  }
}
`;

test('a setting is changed where it stands, or else appended, and all other text stays', () => {
  const first = withSettings(file, {
    datacenter: 'a$&',
    'raw-exec': 'true',
    'node-pool': 'gpu',
    ingress: 'true',
  });
  assert.equal(
    first,
    `${file.replace('"dc1"', () => '"a$&"').replace('false', 'true')}
client {
  node_pool = "gpu"
}

ingress {
  enabled = true
  address = "10.0.0.1"
}
`,
  );
  assert.equal(
    withSettings(first, { 'node-pool': 'cpu', ingress: 'false' }),
    first.replace('"gpu"', '"cpu"').replace('ingress {\n  enabled = true', 'ingress {\n  enabled = false'),
  );
});
