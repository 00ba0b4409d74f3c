// SPDX-License-Identifier: MPL-2.0
// A task whose templates read variables. It waits for them and is notified only of changes, including those made while
// its agent was down. The values are never exposed.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { processesOf } from './stage/processes.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { type AllocFacts, Stage } from './stage/stage.ts';

/** Logs each start with the values that it received, and each signal with the file's current content. */
const script = [
  'trap \'echo "hup $(cat local/app.conf)" >> local/seen\' HUP',
  'echo "start $PASSWORD $(cat local/app.conf)" >> local/seen',
  'while :; do sleep 0.1; done',
].join('\n');

const job = `job "app" {
  group "g" {
    task "t" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", ${JSON.stringify(script)}]
      }
      template {
        data        = <<EOF
{{ with nomadVar "nomad/jobs/app" }}{{ .mode }}{{ end }}
EOF
        destination = "local/app.conf"
        change_mode = "signal"
        splay       = "0s"
        wait {
          min = "0s"
        }
      }
      template {
        data        = "PASSWORD={{ with nomadVar \\"shared/db\\" }}{{ .password.Value | toJSON }}{{ end }}"
        destination = "secrets/env"
        env         = true
        splay       = "0s"
        wait {
          min = "0s"
        }
      }
    }
  }
}
`;

const policy = `namespace "default" {
  variables {
    path "shared/*" {
      capabilities = ["read"]
    }
  }
}
`;

const acl = 'acl {\n  enabled = true\n}\n';
const clientHcl = `${acl}client {
  network_interface = "lo"
  template {
    nomad_retry {
      max_backoff = "500ms"
    }
  }
}
plugin "raw_exec" {
  config {
    enabled = true
  }
}`;

test('templates update when variables change, even after the agent is killed', async (t) => {
  const stage = new Stage(t);
  const server = await stage.agent({ name: 'server', flags: ['-server', '-bootstrap-expect=1'], hcl: acl });
  const setup = {
    name: 'client',
    address: stage.address(),
    flags: ['-client', `-servers=${server.address}:4647`],
    hcl: clientHcl,
  };
  const client = await stage.agent(setup);
  const admin = /^Secret ID += (\S+)$/m.exec(await server.ok('acl bootstrap'))?.[1] ?? '';
  const ok = (line: string): Promise<string> => server.ok(line, { env: { NOMAD_TOKEN: admin } });
  const put = (path: string, pair: string): Promise<string> => ok(`var put -force ${path} ${pair}`);
  await put('nomad/jobs/app', 'mode=first');
  await put('shared/db', 'password=canary-one');
  await ok(`job run -detach ${stage.file('app.nomad.hcl', job)}`);

  // The template reads with the task's workload identity, which may read only its own job's variables.
  const waits =
    /Missing: nomad.var.block\(shared\/db@default.global\) \(Permission denied: .* acl policy apply/;
  await eventually('the status of the job says what its task waits for', waitTimeoutMs, async () =>
    waits.test((await ok('job status app')).replaceAll('`', '')) ? true : undefined,
  );
  const [{ ID: id } = { ID: '' }] = JSON.parse(await ok('job allocs -json app')) as { readonly ID: string }[];
  await ok(`acl policy apply -namespace default -job app shared ${stage.file('policy.hcl', policy)}`);

  const seen = async (...lines: readonly string[]): Promise<void> => {
    const expected = lines.map((line) => `${line}\n`).join('');
    await eventually(JSON.stringify(expected), waitTimeoutMs, async () =>
      (await ok(`alloc fs ${id} t/local/seen`)) === expected ? true : undefined,
    );
  };
  const first = 'start canary-one first';
  await seen(first);
  await put('nomad/jobs/app', 'mode=second');
  await seen(first, 'hup second');

  await client.running.stop('SIGKILL');
  assert.ok(processesOf(join(stage.directory, 'client')).length > 0, 'the task goes on');
  await put('nomad/jobs/app', 'mode=third');
  const next = await stage.agent(setup);
  await seen(first, 'hup second', 'hup third');
  await put('shared/db', 'password=canary-two');
  await seen(first, 'hup second', 'hup third', 'start canary-two third');

  const shown = [
    await ok(`alloc status -json ${id}`),
    await ok('job inspect app'),
    ...[server, client, next].map(({ running }) => running.stdout + running.stderr),
  ];
  assert.deepEqual(
    shown.filter((text) => text.includes('canary-')),
    [],
  );
  await ok('job stop app');
  await eventually('the task has ended', waitTimeoutMs, async () => {
    const { ClientStatus } = JSON.parse(await ok(`alloc status -json ${id}`)) as AllocFacts;
    return ClientStatus === 'complete' || undefined;
  });
});
