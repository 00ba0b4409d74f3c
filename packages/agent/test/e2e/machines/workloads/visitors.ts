// SPDX-License-Identifier: MPL-2.0
// Steady requests to an app from outside the cluster.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type Load, startLoad } from '../stage/ingress.ts';
import { holds } from '../stage/mesh.ts';
import type { TutorialMachines } from '../stage/tutorial.ts';
import type { App } from './apps.ts';

/** The file in the laptop's home with the CA of the ingress. */
export const ingressCaFile = 'ingress-ca.pem';

export class Visitors {
  readonly app: App;
  /** The version that the app must report. */
  version = 1;
  readonly #load: Load;
  /** How many responses in a row show that all machines serve. */
  readonly #streak: number;
  #checked = 0;

  constructor({ visitor, nodes }: TutorialMachines, app: App) {
    const targets = app.port ? nodes.slice(0, 1) : nodes;
    this.app = app;
    this.#streak = 2 * targets.length;
    this.#load = startLoad(visitor, {
      host: `${app.name}.example.com`,
      root: join(visitor.home, ingressCaFile),
      nodes: targets,
      httpPort: app.port,
      path: '/',
      // The shop starts several processes for each request.
      pauseMs: (app.name === 'shop' ? 600 : 200) * targets.length,
    });
  }

  /** Waits until the app serves its version, and returns the bad responses since the last call. */
  async failures(): Promise<string[]> {
    const { name, page } = this.app;
    const count = this.#load().length;
    await holds(`${name} serves version ${this.version}`, () => {
      const latest = this.#load().slice(count).slice(-this.#streak);
      for (const text of latest) {
        const [, version = this.version] = page.exec(text) ?? assert.fail(text);
        assert.equal(Number(version), this.version);
      }
      return latest.length === this.#streak;
    });
    const fresh = this.#load().slice(this.#checked);
    this.#checked += fresh.length;
    return fresh.filter((text) => !page.test(text)).map((text) => `${name}: ${text}`);
  }

  /** Ends the requests, checks the rows that the app has acknowledged, and returns the number of good responses. */
  async leave(): Promise<number> {
    await this.#load.stop();
    const pages = this.#load().filter((text) => this.app.page.test(text));
    await this.app.checkRows?.(pages);
    return pages.length;
  }
}
