// SPDX-License-Identifier: MPL-2.0
// The Compose project in notes/ on the virtual machine, as its developer, its visitors and the kernel see it.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../e2e/stage/program.ts';
import { type Vm, vmAddress } from './vm.ts';

/** The site's two addresses: its route in the ingress, and its published port. */
const origins = ['https://notes.example.com', `http://${vmAddress}:8080`] as const;
/** Milliseconds between two writes, which leave the emulated CPU time for its other work. */
const writePauseMs = 3_000;

const asDeveloper = (command: string): string => `cd notes; SERAI_CONTEXT=$HOME/developer serai ${command}`;

export class VmProject {
  /** The IDs of the rows that the site has acknowledged, in order. */
  acknowledged: number[] = [];
  readonly #vm: Vm;
  #lastId = 0;

  constructor(vm: Vm) {
    this.#vm = vm;
  }

  /** Copies the project to the machine, and invites a developer who may only deploy. */
  async prepare(): Promise<void> {
    const files = execFileSync('tar', ['-C', join(import.meta.dirname, 'notes'), '-c', '.']);
    await this.#vm.ok('mkdir notes; tar -C notes -x --no-same-owner; notes/import-base.sh', files);

    const invitation = await this.#vm.ok('serai context invite -deployer=default developer');
    await this.serai(invitation.replace('serai ', ''));
  }

  /** Runs a command as the developer, in the project's directory. */
  async serai(command: string): Promise<string> {
    return await this.#vm.ok(asDeveloper(command));
  }

  /** Builds and releases a version, and checks that both addresses serve it. */
  async release(version: string): Promise<void> {
    await this.#vm.ok('cat >notes/.env', `VERSION=${version}\nDB_PASSWORD=password-of-notes\n`);
    const { code, output } = await eventually('Docker responds again', this.#vm.timeoutMs, async () => {
      const { code, stdout, stderr } = await this.#vm.shell(asDeveloper('compose up'));
      const output = stdout + stderr;
      // Under emulation, Docker can be too busy with the build to answer the agent, which then takes no new task.
      assert.doesNotMatch(output, /driver docker: still checking.*The release was not submitted/s);
      return { code, output };
    });
    assert.equal(code, 0, output);
    await this.untilServing(version);
  }

  /** Requests a path from the other machine, and returns the body or curl's error. */
  async get(path: string, origin: string = origins[0]): Promise<string> {
    const options = ['-sSk', '--connect-timeout', '60', '--resolve', `notes.example.com:443:${vmAddress}`];
    const { stdout, stderr } = await this.#vm.fromOutside('curl', ...options, origin + path);
    return (stdout + stderr).trim();
  }

  /** Waits until both addresses serve a version. */
  async untilServing(version: string): Promise<void> {
    for (const origin of origins)
      await eventually(`${origin} serves ${version}`, this.#vm.timeoutMs, async () => {
        assert.equal(await this.get('/version', origin), version);
        return true;
      });
  }

  /** Stores a row, through each address in turn. */
  async write(): Promise<void> {
    const id = ++this.#lastId;
    assert.equal(await this.get(`/cgi-bin/app/add?${id}`, origins[id % origins.length]), 'stored');
    this.acknowledged.push(id);
  }

  /** Stores rows for as long as `work` takes. No write may fail. */
  async whileWriting(work: () => Promise<unknown>): Promise<void> {
    let isDone = false;
    const working = work().finally(() => {
      isDone = true;
    });
    const keepWriting = async (): Promise<void> => {
      while (!isDone) {
        await this.write();
        await sleep(writePauseMs);
      }
    };

    for (const result of await Promise.allSettled([working, keepWriting()]))
      if (result.status === 'rejected') throw result.reason;
  }

  /** Waits until the site reaches its database, and returns the IDs of its rows. */
  async rows(): Promise<number[]> {
    return await eventually('the site lists its rows', this.#vm.timeoutMs, async () => {
      const body = await this.get('/cgi-bin/app/list');
      assert.match(body, /^\[[\d, ]*\]$/);
      return JSON.parse(body);
    });
  }

  /** Returns the cgroup directory of a service's newest container, which systemd manages for Docker. */
  async cgroup(service: string): Promise<string> {
    const found = await this.#vm.ok(`id=$(docker ps -q -f name=^${service}- | head -1)
      cat /proc/$(docker inspect -f '{{.State.Pid}}' $id)/cgroup`);
    return `/sys/fs/cgroup${/^0::(.*\.scope)\n$/.exec(found)?.[1] ?? assert.fail(found)}`;
  }
}
