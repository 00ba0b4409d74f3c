// SPDX-License-Identifier: MPL-2.0
// A repository on a real Git server, and the site that a Git source releases from it. Runs only inside the test sandbox.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { dirname, join } from 'node:path';
import type { GitCommit, GitSource } from '@serai/api';
import type { ComposeMachine } from './compose-machine.ts';
import { eventually, root, waitTimeoutMs } from './program.ts';

/** The user and password that the Git server requires. */
export const gitLogin = 'ci:repository-password';

/** The repository `shop.git` of one namespace, whose Git source has the namespace's name. */
export class GitShop {
  readonly directory: string;
  readonly #machine: ComposeMachine;
  readonly #name: string;

  constructor(machine: ComposeMachine, name: string) {
    this.#machine = machine;
    this.#name = name;
    this.directory = join(machine.directory, name, 'shop');
    mkdirSync(this.directory, { recursive: true });
    this.git('init', '-q', '-b', 'main');
    this.git('init', '-q', '-b', 'main', '--bare', '../shop.git');
  }

  git(...args: string[]): string {
    const identity = ['-c', 'user.name=Test', '-c', 'user.email=test@example.com'];
    return execFileSync('git', [...identity, ...args], { cwd: this.directory, encoding: 'utf8' }).trim();
  }

  /** Commits and pushes files, and returns the commit. Null deletes a file. */
  push(subject: string, files: Readonly<Record<string, string | null>>): string {
    for (const [name, text] of Object.entries(files)) {
      const path = join(this.directory, name);
      mkdirSync(dirname(path), { recursive: true });
      rmSync(path, { force: true });
      if (text !== null) writeFileSync(path, text);
    }
    this.git('add', '-A');
    this.git('commit', '-q', '--allow-empty', '-m', subject);
    this.git('push', '-q', '--force', '../shop.git', 'main');
    return this.git('rev-parse', 'HEAD');
  }

  /** Stores the guide's policy for the source, and returns the command that creates the source. */
  async createCommand(): Promise<string> {
    const name = this.#name;
    const guide = readFileSync(join(root, 'docs/guides/apply.md'), 'utf8');
    const policy = /^namespace "dev" \{[^`]+/m.exec(guide)?.[0] ?? assert.fail('the guide has no policy');
    const file = this.#machine.file(`git-${name}.hcl`, policy.replace('"dev"', `"${name}"`));
    await this.#machine.ok(`acl policy apply git-${name} ${file}`);
    const password = this.#machine.file('password', gitLogin.slice(3));
    const url = `http://127.0.0.1:8418/${name}/shop.git`;
    return `git create -namespace=${name} -policy=git-${name} -url=${url} -username=ci -password-file=${password} -interval=5s ${name}`;
  }

  async source(env: Record<string, string> = {}): Promise<GitSource> {
    return JSON.parse(await this.#machine.ok(`git status -json ${this.#name}`, { env }));
  }

  /** Waits until this is the source's newest commit, and has the state. */
  until(commit: string, state: string): Promise<GitCommit> {
    return eventually(`${state} for ${commit}`, waitTimeoutMs, async () => {
      const [newest] = (await this.source()).Commits ?? [];
      assert.deepEqual([newest?.Commit, newest?.State], [commit, state], JSON.stringify(newest));
      return newest;
    });
  }

  /** Returns what the ingress responds with for the site. */
  page(host = `${this.#name}.test`): Promise<string> {
    const headers = { host };
    return new Promise((resolve) => {
      get({ host: this.#machine.address, headers, agent: false }, (response) =>
        resolve(response.toArray().then((chunks) => Buffer.concat(chunks).toString(), String)),
      ).on('error', (error) => resolve(error.message));
    });
  }

  async serves(text: string, host?: string): Promise<void> {
    await eventually(`the page ${text}`, waitTimeoutMs, async () => {
      assert.equal(await this.page(host), text);
      return true;
    });
  }
}
