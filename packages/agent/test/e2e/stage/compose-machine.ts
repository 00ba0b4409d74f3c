// SPDX-License-Identifier: MPL-2.0
// A secured single-machine cluster with Docker and the ingress, for tests of Compose projects. Runs only inside the
// Docker sandbox.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DockerDaemon } from '../../integration/docker/docker-box.ts';
import { eventually, type Result, type RunOptions, root, runProgram, waitTimeoutMs } from './program.ts';

/** What the guide tells operators to add for Docker volumes, and capacity for all tasks. */
const nodeSettings = `
plugin "docker" {
  config {
    volumes { enabled = true }
  }
}
client {
  memory_total_mb = 16000
  
}
`;

export class ComposeMachine {
  readonly address = '10.77.0.1';
  readonly daemon: DockerDaemon;
  readonly directory: string;

  private constructor(daemon: DockerDaemon) {
    this.daemon = daemon;
    this.directory = daemon.userHome;
  }

  /** With `isDefault`, the node has the settings of `serai up` and nothing else. */
  static async start({ isDefault = false } = {}): Promise<ComposeMachine> {
    const machine = new ComposeMachine(await DockerDaemon.start());
    for (const path of ['/run/netns', '/var/lib/cni', machine.directory]) {
      mkdirSync(path, { recursive: true });
      if (path !== machine.directory) execFileSync('mount', ['-t', 'tmpfs', 'serai-docker', path]);
    }
    const network = `link add eth0 type bridge\naddr add ${machine.address}/24 dev eth0\nlink set eth0 up\nroute add default dev eth0\n`;
    execFileSync('ip', ['-batch', '-'], { input: network });
    const data = join(machine.directory, 'data');
    await machine.ok(`up -data-dir=${data} -ingress`);
    if (isDefault) {
      await machine.until('node status -self -verbose', /^driver\.docker\.version/m);
      return machine;
    }
    await machine.allowVolumes();
    return machine;
  }

  /** Restarts a default node with Docker volumes and host paths, and with `more` in the plugin's configuration. */
  async allowVolumes(more = ''): Promise<void> {
    await this.ok('down');
    appendFileSync(
      join(this.directory, 'data/serai.hcl'),
      nodeSettings.replace('config {', `config {\n${more}`),
    );
    await this.ok('up');
    await this.until('node status -self -verbose', /^driver\.docker\.volumes\.enabled += true/m);
  }

  /** Runs a command as the operator, unless `options.env` has a token. */
  serai(line: string, options: Partial<RunOptions> = {}): Promise<Result> {
    const env = { HOME: this.directory, DOCKER_HOST: this.daemon.endpoint, ...options.env };
    return runProgram(line.split(' '), {
      cwd: this.directory,
      timeoutMs: 3 * waitTimeoutMs,
      ...options,
      env,
    });
  }

  /** Runs a command that must succeed, and returns all of its output. */
  async ok(line: string, options: Partial<RunOptions> = {}): Promise<string> {
    const { code, stdout, stderr } = await this.serai(line, options);
    assert.equal(code, 0, `serai ${line}:\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  /** Repeats a command until its output matches. */
  until(line: string, pattern: RegExp): Promise<string> {
    return eventually(`${pattern} from "${line}"`, waitTimeoutMs, async () => {
      const output = await this.ok(line);
      assert.match(output, pattern, output);
      return output;
    });
  }

  file(name: string, content: string): string {
    const path = join(this.directory, name);
    writeFileSync(path, content);
    return path;
  }

  /** Creates a namespace and a token with the policy of the Compose guide. Returns the tenant's environment. */
  async tenant(namespace: string, project: string): Promise<Record<string, string>> {
    const guide = readFileSync(join(root, 'docs/guides/compose.md'), 'utf8');
    const policy = /^namespace "dev" \{[^`]+/m.exec(guide)?.[0] ?? assert.fail('the guide has no policy');
    const file = this.file(
      `${namespace}.hcl`,
      policy.replaceAll('"dev', `"${namespace}`).replaceAll('shop', project),
    );
    await this.ok(`namespace apply ${namespace}`);
    await this.ok(`acl policy apply ${namespace} ${file}`);
    const { stdout } = await this.serai(`acl token create -name=${namespace} -policy=${namespace} -json`);
    return { NOMAD_NAMESPACE: namespace, NOMAD_TOKEN: (JSON.parse(stdout) as { SecretID: string }).SecretID };
  }

  /** Creates a namespace and a token with its deployer role. Returns the deployer's environment. */
  async deployer(namespace: string): Promise<Record<string, string>> {
    await this.ok(`namespace apply ${namespace}`);
    await this.ok(`context invite -deployer=${namespace} ${namespace}`);
    const { stdout } = await this.serai(`acl token create -policy=serai-deployer-${namespace} -json`);
    return { NOMAD_NAMESPACE: namespace, NOMAD_TOKEN: (JSON.parse(stdout) as { SecretID: string }).SecretID };
  }

  async stop(): Promise<void> {
    await this.serai('down');
    await this.daemon.stop();
  }
}
