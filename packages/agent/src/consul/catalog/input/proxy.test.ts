// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { normalizeProxy } from './proxy.ts';

test("a proxy's keys get Consul's spelling, except those of its own configuration", () => {
  const config = { local_bind_port: 1 };
  assert.deepEqual(
    normalizeProxy({
      destination_service_name: 'api',
      DestinationServiceId: 'api-1',
      upstreams: [{ destination_name: 'db', local_bind_port: 5432, config }],
      expose: { paths: [{ local_path_port: 80 }] },
    }),
    {
      DestinationServiceName: 'api',
      DestinationServiceID: 'api-1',
      Upstreams: [{ DestinationName: 'db', LocalBindPort: 5432, Config: config }],
      Expose: { Paths: [{ LocalPathPort: 80 }] },
    },
  );
});
