// SPDX-License-Identifier: MPL-2.0
// An invited laptop answers an auditor's questions about three servers and a client, also after the server that took the
// requests has been destroyed and replaced.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withoutEtcd } from '../../fixtures/engine/test-etcd.ts';
import { root } from '../stage/program.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import type { Place } from './stage/place.ts';
import { ok, ThreeMachines, untilSays } from './stage/three-machines.ts';

const job = (id: string): string => `job "${id}" {
  namespace = "red"
  constraint {
    attribute = "\${node.unique.name}"
    value     = "m2"
  }
  group "g" {
    update { min_healthy_time = "1s" }
    task "t" {
      driver = "exec"
      config {
        command = "/bin/sleep"
        args    = ["600"]
      }
      template {
        destination = "secrets/password"
        data        = "{{ with nomadVar \\"nomad/jobs/web\\" }}{{ .password }}{{ end }}"
      }
    }
  }
}
`;

const deployer = `namespace "red" {
  policy = "write"
  variables {
    path "nomad/jobs/*" { capabilities = ["read"] }
  }
}
`;

/** Has alice read a secret through every agent, deploy a job, open a shell and be refused twice. Returns her accessor. */
async function actAsAlice(machines: ThreeMachines, client: Place, address: string): Promise<string> {
  const [m1] = machines.all;
  machines.share('deployer.hcl', deployer);
  machines.share('no-bad.sentinel', 'main = rule { job.id != "bad" }\n');
  for (const id of ['web', 'bad']) machines.share(`${id}.hcl`, job(id));
  for (const namespace of ['red', 'blue'])
    await ok(
      m1,
      `serai namespace apply ${namespace} && serai var put -namespace=${namespace} nomad/jobs/web password=canary`,
    );
  await ok(m1, 'serai acl policy apply deployer $SHARE/deployer.hcl');
  await ok(m1, 'serai sentinel apply -level=hard-mandatory no-bad $SHARE/no-bad.sentinel');
  const created = await ok(
    m1,
    "serai acl token create -name=alice -policy=deployer -t '{{.AccessorID}} {{.SecretID}}'",
  );
  const [accessor = '', secret = ''] = created.trim().split(' ');

  const alice = `export NOMAD_TOKEN=${secret} NOMAD_NAMESPACE=red;`;
  for (const place of machines.all) await ok(place, `${alice} serai var get nomad/jobs/web`);
  await ok(
    m1,
    `${alice} serai var get -address=${address} -tls-server-name=client.global.nomad ${credentials} nomad/jobs/web`,
  );
  await ok(
    m1,
    `${alice} serai job run $SHARE/web.hcl && serai alloc exec -job web /bin/echo canary </dev/null`,
  );
  for (const line of ['job run $SHARE/bad.hcl', 'var get -namespace=blue nomad/jobs/web', 'audit search'])
    assert.equal((await m1.sh(`${alice} serai ${line}`)).code, 1, line);
  // Only the client itself sees this one.
  const reload = `serai operator api -X PUT -address=${address} -tls-server-name=client.global.nomad ${credentials} /v1/agent/reload`;
  assert.match((await m1.sh(`${alice} ${reload} </dev/null`)).text, /Permission denied/);
  await untilSays(m1, `serai audit search -object=${client.name} -outcome=denied`, /alice .* agent\.reload/);
  return accessor;
}

const credentials = [
  'ca-cert=$HOME/.config/serai/ca.pem',
  'client-cert=/var/lib/serai/server/pki/certificate.pem',
  'client-key=/var/lib/serai/server/pki/key.pem',
]
  .map((flag) => `-${flag}`)
  .join(' ');

/** Runs a search that must be complete, and returns the named fields of each event. */
async function search(laptop: Place, flags: string, ...fields: string[]): Promise<string[]> {
  const lines = (await ok(laptop, `serai audit search -json -since=1d ${flags} 2>/dev/null`))
    .trim()
    .split('\n');
  return lines.map((line) => fields.map((field) => JSON.parse(line)[field]).join(' '));
}

async function askQuestions(laptop: Place, accessor: string): Promise<void> {
  assert.deepEqual(await search(laptop, '-kind=secret -object=red/nomad/jobs/web', 'name', 'operation'), [
    ...Array(4).fill('alice variable.get'),
    'red/web/g/t variable.get',
  ]);
  assert.deepEqual(await search(laptop, '-kind=shell', 'name', 'job', 'program'), ['alice web /bin/echo']);
  assert.deepEqual(await search(laptop, '-user=alice', 'operation', 'outcome'), [
    ...Array(4).fill('variable.get ok'),
    'job.register ok',
    'alloc.exec ok',
    'job.register denied',
    'variable.get denied',
    'audit.search denied',
    'agent.reload denied',
  ]);
  assert.deepEqual(
    await search(laptop, "-kind=change -operation='job.*' -outcome=denied", 'object', 'deniedBy'),
    ['bad Sentinel policy no-bad (hard-mandatory)'],
  );
  assert.deepEqual(await search(laptop, '-kind=access -object=alice', 'operation', 'detail'), [
    'token.create grants policy deployer',
  ]);
  // The invitation was redeemed at a follower.
  const invited = await search(laptop, '-kind=access -object=auditor', 'operation', 'detail');
  assert.deepEqual(
    invited.map((text) => text.replace(/for invitation \w+; /, '')),
    [
      'pki.create-join-token grants management',
      'join.claim grants management',
      'token.create grants management',
    ],
  );
  assert.deepEqual(await search(laptop, "-kind=access -object='Machine *'", 'objectName'), [
    'Machine m1',
    'Machine m2',
    'Machine m3',
    'Machine m1',
  ]);
  assert.deepEqual(await search(laptop, '-operation=token.bootstrap', 'name', 'outcome'), ['Machine m1 ok']);
  assert.deepEqual(await search(laptop, '-operation=node.remove-machine -outcome=ok', 'objectName'), ['m1']);
  assert.ok((await search(laptop, '-kind=read -user=auditor', 'operation')).includes('audit.search'));
  const policy = await ok(laptop, `serai acl policy generate -token=${accessor}`);
  assert.match(policy, /namespace "red".*alloc-exec.*path "nomad\/jobs\/web"/s);
  assert.doesNotMatch(policy, /blue/);
}

/** The example's policy allows an auditor's reports, and neither a secret nor a change. */
async function auditWithoutManagement(server: Place): Promise<void> {
  await ok(server, `serai acl policy apply auditor ${root}/examples/acl/auditor-policy.hcl`);
  const token = await ok(server, "serai acl token create -name=erin -policy=auditor -t '{{.SecretID}}'");
  const serai = async (line: string) => (await server.sh(`NOMAD_TOKEN=${token.trim()} serai ${line}`)).text;
  assert.match(await serai('audit search -kind=shell'), /alice .* alloc\.exec/);
  assert.match(await serai('audit verify'), /m3: .* kept for 365 days.*No line was changed/s);
  assert.match(await serai('audit credentials'), /Client tokens/);
  assert.match(await serai("acl who 'submit-job on namespace red'"), /alice/);
  assert.match(await serai('operator impact -action=drain -node=m2'), /\bweb +g +m2\b/);
  // The replaced server may not report yet.
  const prefix = `NOMAD_TOKEN=${token.trim()} serai`;
  await untilSays(server, `${prefix} audit posture`, /checks of 4 agents/);
  await untilSays(server, `${prefix} network ports`, /m3.*4646/s);
  assert.match(await serai('audit posture'), /Skipped the check .* it needs ACLs and a management token/);
  for (const line of [
    'var get -namespace=red nomad/jobs/web',
    'job stop -namespace=red web',
    'acl token list',
  ])
    assert.match(await serai(line), /Permission denied/);
}

test("the audit log answers an auditor's questions after a server was destroyed and replaced", {
  skip: skipWithoutMachines() || withoutEtcd,
  timeout: 600_000,
}, async (t) => {
  const machines = await ThreeMachines.boot();
  t.after(() => machines.close());
  try {
    await machines.form();
    const [m1, m2, m3] = machines.all;
    await ok(m1, 'serai acl bootstrap');
    const client = await machines.another('c1', 11);
    const laptop = await machines.another('laptop', 12);
    await machines.join(client, m1, 'client');
    await ok(
      laptop,
      /serai context join .*/.exec(await ok(m2, 'serai context invite -management auditor'))?.[0] ?? '',
    );
    const accessor = await actAsAlice(machines, client, `https://${client.address}:4646`);

    await m1.switchOff();
    m1.loseDisk();
    const partial = await laptop.sh('serai audit search -user=alice');
    assert.equal(partial.code, 2, partial.text);
    assert.match(partial.text, /alloc\.exec.*Incomplete: this answer lacks the events of m1/s);
    assert.equal((await laptop.sh('serai audit verify')).code, 2);

    await untilSays(m2, 'serai node remove -yes m1', /is removed/);
    await m1.switchOn();
    await machines.join(m1, m2, 'server');
    await askQuestions(laptop, accessor);
    await auditWithoutManagement(m2);
    // The replacement has the events of its predecessor.
    assert.match(await ok(m1, 'serai audit search -kind=shell'), /alice .* alloc\.exec/);
    assert.match(await ok(laptop, 'serai audit verify'), /No line was changed/);
    assert.equal((await m3.sh('grep -rq canary /var/lib/serai/server/audit /var/lib/serai/audit')).code, 1);

    await ok(m3, "sed -i 's/alice/carol/' /var/lib/serai/server/audit/*.log");
    const tampered = await laptop.sh('serai audit verify');
    assert.equal(tampered.code, 1, tampered.text);
    assert.match(tampered.text, /==> m3: \d+-\w+\.log: line \d+ was changed/);
    await ok(m3, 'grep -l carol /var/lib/serai/server/audit/*.log | xargs rm');
    assert.match(await ok(laptop, 'serai audit verify'), /No line was changed/);

    // Only the other servers can say where the destroyed one's events end. Its replacement has the same name.
    const ofM1 = (
      await ok(
        m2,
        `grep -l '"event_type":"start","name":"[^"]*","agent":"m1"' /var/lib/serai/server/audit/*.log`,
      )
    )
      .trim()
      .split('\n');
    const destroyed = ofM1.at(-2) ?? '';
    await Promise.all(machines.all.map((each) => ok(each, `rm ${destroyed}`)));
    const deleted = await laptop.sh('serai audit verify');
    assert.equal(deleted.code, 1, deleted.text);
    assert.match(deleted.text, /\.log is missing/);
  } catch (error) {
    t.diagnostic(await machines.logs());
    throw error;
  }
});
