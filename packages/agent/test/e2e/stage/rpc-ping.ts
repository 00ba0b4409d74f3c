// SPDX-License-Identifier: MPL-2.0
// Calls the RPC port of "serai up" with any certificate.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { make, Status_Ping } from '@serai/api';
import { nullLogger, nullMetrics, Secret, systemClock } from '#base';
import { TlsStore, tlsMaterial } from '#pki';
import { ConnectionPool, clientPool, connectionFailure, secureDial } from '#rpc';
import { strictTls } from '../../../src/testing/test-ca.ts';
import type { Newcomer } from './newcomer.ts';
import { waitTimeoutMs } from './program.ts';

/** A certificate and its private key, as PEM. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

/** Whether a server responds to a caller that trusts its CA and presents `pair`. Without one, the call is plaintext. */
export async function acceptsRpc({ address, data }: Newcomer, pair?: KeyPair): Promise<boolean> {
  const clock = systemClock;
  const log = nullLogger;
  const timeoutMs = waitTimeoutMs;
  const read = (file: string) => ({ file, text: readFileSync(join(data, 'server/pki', file), 'utf8') });
  const own = tlsMaterial(
    { ca: read('ca.pem'), certificate: read('certificate.pem'), key: read('key.pem') },
    { nowMs: clock.nowMs(), expect: undefined },
  );
  const material = pair && { ...own, certificatePem: pair.cert, keyPem: new Secret(pair.key) };
  const store = new TlsStore(material && { rules: strictTls, material }, { clock, log });
  const dial = secureDial({ region: 'global', timeoutMs }, { clock, store });
  const pool = new ConnectionPool(clientPool, { clock, log, metrics: nullMetrics, dial });
  try {
    const args = make(Status_Ping.request, { Region: 'global' });
    await pool.call(`${address}:4647`, { method: Status_Ping, args }, { timeoutMs });
    return true;
  } catch (error) {
    if (connectionFailure(error)) return false;
    throw error;
  } finally {
    await pool.stop();
  }
}
