// SPDX-License-Identifier: MPL-2.0
// Tests the mistakes that are reported with their line number before a task starts, and the root cause that is reported
// when a task fails to start.

import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { test } from 'node:test';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { Stage } from './stage/stage.ts';

const jobWith = (config: string): string => `job "web" {
  group "g" {
    restart {
      attempts = 0
    }
    task "t" {
      driver = "raw_exec"
      config {
        ${config}
      }
    }
  }
}
`;
const volumeWith = (parameters: string): string =>
  `type = "host"\nname = "data"\nplugin_id = "mkdir"\nparameters {\n${parameters}\n}\n`;

test('mistakes in jobs, plugin blocks and volumes are reported where the user makes them', async (t) => {
  const stage = new Stage(t);
  const agent = await stage.agent({
    name: 'one',
    flags: ['-server', '-bootstrap-expect=1', '-client'],
    hcl: 'client {\n  network_interface = "lo"\n}\nplugin "raw_exec" {\n  config {\n    enabled = true\n  }\n}',
  });
  await agent.ready(1);

  await t.test("validate, plan and run report errors in a driver's config", async () => {
    const file = stage.file(
      'bad.nomad.hcl',
      jobWith('command = "x"\n        arg = ["y"]\n        work_dir = 7'),
    );
    for (const [command, code] of [
      ['validate', 1],
      ['plan', 255],
      ['run', 1],
    ] as const) {
      const result = await agent.serai(['job', command, file]);
      assert.equal(result.code, code);
      assert.match(
        result.stderr,
        /bad\.nomad\.hcl:10,9-20: task "t" in group "g": unknown key "arg".*did you mean "args"/,
      );
      assert.match(result.stderr, /bad\.nomad\.hcl:11,9-21: .*"work_dir" .* must be an absolute path/);
    }
  });

  await t.test('validate reports template syntax errors', async () => {
    const template = (name: string, rest = ''): string =>
      `template {\ndestination = "${name}"\ndata = "{{ nope }}"\n${rest}\n}\n`;
    const blocks = template('local/a') + template('local/b', 'left_delimiter = "[["');
    const file = stage.file(
      'template.nomad.hcl',
      jobWith('command = "x"').replace('config {', `${blocks}config {`),
    );
    const { code, stderr } = await agent.serai(['job', 'validate', file]);
    assert.equal(code, 1);
    assert.match(stderr, /task "t" in group "g": template: local\/a:1:4: function "nope" not defined/);
    assert.doesNotMatch(stderr, /local\/b/);
  });

  await t.test('config validate reports errors in every plugin block', async () => {
    const docker = 'plugin "docker" {\n  config {\n    gc {\n      imag = true\n    }\n  }\n}\n';
    const exec = 'plugin "exec" {\n  config {\n    allow_caps = ["chown", "flying"]\n  }\n}\n';
    const client = `data_dir = "${stage.file('x', '')}.d"\nclient { enabled = true }\n`;
    const { code, stderr } = await agent.serai([
      'config',
      'validate',
      stage.file('bad.hcl', docker + exec + client),
    ]);
    assert.equal(code, 1);
    assert.match(stderr, /bad\.hcl:4,7-18: .*unknown key "imag"/);
    assert.match(stderr, /bad\.hcl:10,28-36: .*"flying" in "allow_caps" in config of plugin exec/);
  });

  await t.test('job status and attention report the root cause of a failed start', async () => {
    await agent.ok(`job run -detach ${stage.file('web.nomad.hcl', jobWith('command = "/no/such/binary"'))}`);
    await agent.alloc('web', 'failed');
    const cause = 'command "/no/such/binary" was not found';
    assert.ok((await agent.ok('job status web')).includes(`: Driver Failure: ${cause}`));
    await eventually(
      'the cause in attention',
      waitTimeoutMs,
      async () => (await agent.serai(['attention'])).stdout.includes(cause) || undefined,
    );
  });

  await t.test('a corrected volume file updates the volume and does not create a second one', async () => {
    const created = await agent.serai(['volume', 'create', stage.file('v1.hcl', volumeWith('owner = "x"'))]);
    assert.equal(created.code, 0);
    assert.match(created.stderr, /parameter "owner" has no effect/);
    const corrected = stage.file('v2.hcl', volumeWith('mode = "0750"'));
    assert.match(
      (await agent.serai(['volume', 'create', corrected])).stderr,
      /already exists on node .* -id=.*Nothing was changed/s,
    );
    assert.match(await agent.ok(`volume create -id=data ${corrected}`), /Updated host volume data/);
    const { HostPath } = JSON.parse(await agent.ok('volume status -type=host -json data')) as {
      HostPath: string;
    };
    assert.equal(statSync(HostPath).mode & 0o777, 0o750);
  });
});
