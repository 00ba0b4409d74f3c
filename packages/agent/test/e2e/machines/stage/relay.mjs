// SPDX-License-Identifier: MPL-2.0
// Makes an HTTP port inside a network namespace reachable from outside: `relay.mjs SOCKET HOST PORT [PKI]`. A Unix socket has
// a path and belongs to no network. Where the port speaks TLS, PKI is the directory with the certificate to show.

import { readFileSync } from 'node:fs';
import { createServer, connect as plainConnect } from 'node:net';
import { join } from 'node:path';
import { connect as tlsConnect } from 'node:tls';

const [path, host, port, pki] = process.argv.slice(2);

/** As somebody whose clock goes with the server's, wherever that is: it is not the user who is tried here. */
function connect() {
  if (pki === undefined) return plainConnect({ host, port: Number(port) });
  const read = (name) => readFileSync(join(pki, name));
  return tlsConnect({
    host,
    port: Number(port),
    servername: 'localhost',
    rejectUnauthorized: false,
    cert: read('certificate.pem'),
    key: read('key.pem'),
  });
}

createServer((near) => {
  let far;
  try {
    far = connect();
  } catch {
    // There is no certificate yet.
    near.destroy();
    return;
  }
  near.on('error', () => far.destroy());
  far.on('error', () => near.destroy());
  near.pipe(far).pipe(near);
}).listen(path, () => console.log('relaying'));
