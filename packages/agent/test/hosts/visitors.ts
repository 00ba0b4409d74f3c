// SPDX-License-Identifier: MPL-2.0
// Visitors of the sites web.test and rows.test, who take turns among the addresses in DNS and never retry.

import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startOn } from '../e2e/machines/stage/ingress.ts';
import type { MachineUser } from '../e2e/machines/stage/machine-user.ts';
import { holds } from '../e2e/machines/stage/mesh.ts';

const sites = ['web', 'rows'] as const;

/** Sends numbered requests, one at a time, and logs each as JSON. */
const visit = `const [dns, log, site] = process.argv.slice(1);
const fs = require('fs');
const get = (host, path) => new Promise((resolve, reject) => {
  const options = { host, path, agent: false, signal: AbortSignal.timeout(60000), headers: { host: site + '.test' } };
  require('http').get(options, resolve).on('error', reject);
}).then(async (response) => response.statusCode + ' ' + (await require('stream/consumers').text(response)).trim());
(async () => {
  for (let number = 0; ; number++) {
    const addresses = fs.readFileSync(dns, 'utf8').split(' ');
    const address = addresses[number % addresses.length];
    const result = await get(address, site === 'rows' ? '/cgi-bin/add?' + number : '/').catch(String);
    fs.appendFileSync(log, JSON.stringify({ number, address, result, at: new Date() }) + '\\n');
    await require('timers/promises').setTimeout(100);
  }
})();`;

export interface Visit {
  readonly number: number;
  readonly address: string;
  /** The status and the body, or an error. */
  readonly result: string;
}

export class Visitors {
  readonly #dns: string;
  readonly #home: string;

  constructor(on: MachineUser, addresses: readonly string[]) {
    this.#home = on.home;
    this.#dns = join(on.home, 'dns');
    writeFileSync(this.#dns, addresses.join(' '));
    for (const site of sites) {
      writeFileSync(this.#log(site), '');
      startOn(on, [process.execPath, '-e', visit, this.#dns, this.#log(site), site]);
    }
  }

  visits(site: (typeof sites)[number]): Visit[] {
    const lines = readFileSync(this.#log(site), 'utf8').split('\n').slice(0, -1);
    return lines.map((line) => JSON.parse(line));
  }

  /** Changes the DNS records, and waits until no request uses the old ones. */
  async setDns(addresses: readonly string[]): Promise<void> {
    writeFileSync(`${this.#dns}.new`, addresses.join(' '));
    renameSync(`${this.#dns}.new`, this.#dns);
    for (const site of sites) {
      const count = this.visits(site).length;
      await holds('the open request ends', () => this.visits(site).length > count);
    }
  }

  #log(site: string): string {
    return join(this.#home, `${site}.log`);
  }
}
