// SPDX-License-Identifier: MPL-2.0
// The `server.state` block, which configures the region's storage. Not in Nomad.

import { between, choice, integer, type Shape, size, stringList, text } from './field.ts';

const mebibyte = 1024 * 1024;

/** The schema of the `server.state` configuration block. */
export const state = {
  /** '' : embedded for one server, etcd for more */
  engine: choice(['', 'embedded', 'etcd'], ''),
  /** The binary that the agent starts if no endpoints are set. */
  etcd_binary: text('etcd'),
  /** on which etcd listens for its peers, once there are any */
  peer_port: integer(4650, { check: between(1, 65_535) }),
  /** host or host:port by which peers reach it; '' : that of advertise.rpc */
  peer_address: text(''),
  /** largest database of the managed etcd */
  quota: size(8 * 1024 * mebibyte, { check: between(16 * mebibyte) }),
  /** The endpoints of an external etcd cluster. */
  endpoints: stringList(),
  ca_file: text(''),
  cert_file: text(''),
  key_file: text(''),
  /** name in the certificate of etcd; '' : the endpoint's host */
  server_name: text(''),
  /** of all keys; '' : serai/<region>/ */
  prefix: text(''),
  /** as --max-txn-ops of that etcd */
  max_txn_ops: integer(128, { check: between(16) }),
  /** as --max-request-bytes of that etcd */
  max_request_size: size(1.5 * mebibyte, { check: between(mebibyte) }),
} satisfies Shape;
