// SPDX-License-Identifier: MPL-2.0
// The configuration of `operator snapshot agent`, with Nomad's key names.

import { between, block, duration, flag, integer, type Shape, secret, text } from './field.ts';

const hour = 3_600_000;

/** The schema of the snapshot agent's configuration file. */
export const snapshotAgentShape = {
  nomad: block({
    address: text(''),
    region: text(''),
    token: secret(),
    ca_file: text(''),
    ca_path: text(''),
    cert_file: text(''),
    key_file: text(''),
    tls_server_name: text(''),
  }),
  snapshot: block({
    /** 0: take one snapshot and exit */
    interval: duration(hour, { explicit: true }),
    /** The number of snapshots to keep. 0 keeps all. */
    retain: integer(30, { explicit: true, check: between(0) }),
    stale: flag(false),
    /** Consecutive failures after which the command exits with an error. */
    max_failures: integer(3, { check: between(1) }),
    /** The prefix of snapshot names. */
    prefix: text('nomad', {
      check: (each) =>
        /^[\w.-]+$/.test(each) ? undefined : 'may contain only letters, digits, dots, dashes and underscores',
    }),
    /** Not Nomad's: encrypts them with the key in this file. */
    key_file: text(''),
  }),
  local_storage: block({ path: text('.') }),
} satisfies Shape;
