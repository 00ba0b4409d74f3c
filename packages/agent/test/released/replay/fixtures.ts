// SPDX-License-Identifier: MPL-2.0
// The files and cluster objects that recorded commands refer to. Recordings depend on them: add, but don't change.

const task = (script: string, more = ''): string => `
    task "t" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "${script}"]
      }
      resources {
        cpu    = 10
        memory = 32
      }
      ${more}
    }`;

/** Returns a job file whose ID is the variable `id`, with additional lines at each level. */
export const jobFile = (of: { job?: string; group?: string; task?: string; script?: string }): string => `
variable "id" { default = "example" }
job "example" {
  id = var.id
  ${of.job ?? ''}
  group "g" {
    ${of.group ?? 'count = 0'}
    ${task(of.script ?? 'echo out; echo err >&2; exec sleep 3000', of.task)}
  }
}
`;

const publicKey = `-----BEGIN PUBLIC KEY-----
MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEApkhoN8Ct/xoDLWFVo8BI
AUxhgtGk8vcen+ML9j0rUnqrHpgBEshXGUcIHolS/xNAH2lk0gSKykU//glgtRgM
eTbUcCWtoJXBADCPXsya2bakhMXNtMOkT9D6X8K8iL8T+5mH31nw4eL7imvIWyMl
/MP3PyYN90wBVqbH2uUkRgcSzJ8A9toApGj2ElKnZYv5yDH/8oBcqZwt7q4SMBXb
/vpEgZ4r3Z9naYFz++zCpw+GuUdlo9vNP32JyG/mfkx1JXDGpUocHeXInMGrjY5g
xrHGqPzytgt/A7vZ/2bAEp1fkLMvefxzSWjcqnvfvJcFbK737xcXjDmqMSOcjlx4
PQIDAQAB
-----END PUBLIC KEY-----
`;

/** The files in `$f`. */
export const files: Readonly<Record<string, string>> = {
  'idle.hcl': jobFile({}),
  'web.hcl': jobFile({
    group: `update { min_healthy_time = "10ms" }
    scaling { max = 3 }
    network {
      port "http" {}
    }
    service {
      name     = "web"
      provider = "nomad"
      port     = "http"
    }`,
    task: 'action "hello" { command = "/bin/true" }',
  }),
  'running.hcl': jobFile({ group: 'update { max_parallel = 0 }' }),
  'waiting.hcl': jobFile({ group: 'constraint {\nattribute = "a"\nvalue = "b"\n}' }),
  'report.hcl': jobFile({ job: 'type = "batch"\nparameterized { meta_optional = ["a"] }' }),
  'nightly.hcl': jobFile({ job: 'type = "batch"\nperiodic { cron = "0 0 29 2 *" }' }),
  'vars.hcl': 'id = "example"\n',
  'read.hcl': 'namespace "default" { policy = "read" }\n',
  'base.hcl': 'data_dir = "/var/lib/other"\nserver { enabled = true }\n',
  'pool.hcl': 'node_pool "spare" {}\n',
  'quota.hcl': 'name = "small"\nlimit {\nregion = "global"\nregion_limit { cpu = 1000 }\n}\n',
  'volume.hcl': 'type = "host"\nname = "kept"\nplugin_id = "mkdir"\n',
  'allow.sentinel': 'main = rule { true }\n',
  'jwt.json': JSON.stringify({
    JWTValidationPubKeys: [publicKey],
    BoundIssuer: 'issuer',
    BoundAudiences: ['serai'],
  }),
  'rules.hcl': 'key_prefix "" { policy = "read" }\n',
  'consul.json': '{"data_dir": "/var/lib/consul"}\n',
  'intentions.hcl':
    'Kind = "service-intentions"\nName = "db"\nSources = [{ Name = "web", Action = "allow" }]\n',
  'kv.json': '[{"key": "imported", "flags": 0, "value": "YQ=="}]\n',
  'compose.yaml': 'name: shop\nservices:\n  web:\n    image: busybox:1\n',
  'empty.env': '',
  'cluster/applied.nomad.hcl': jobFile({}).replace('default = "example"', 'default = "applied"'),
};

/** Commands that run before the first step. Those that a release lacks fail, and its steps don't need them. */
export const setup: readonly string[] = [
  'job run -var=id=web $f/web.hcl',
  'job run -detach -var=id=spare $f/running.hcl',
  'job run -detach -var=id=report $f/report.hcl',
  'job run -detach -var=id=nightly $f/nightly.hcl',
  'acl policy apply read $f/read.hcl',
  'acl role create -name=readers -policy=read',
  'namespace apply prod',
  'namespace apply staging',
  'quota apply $f/quota.hcl',
  'var put app/config a=b',
  'tls ca create',
  'tls cert create -cli',
  'operator snapshot save $f/state.snap',
  'consul tls ca create',
  'consul kv put app/key value',
  'consul acl policy create -name=read -rules=@$f/rules.hcl',
  'consul acl role create -name=readers -policy-name=read',
  'consul services register -name=printer -port=515',
  'consul config write $f/intentions.hcl',
];

interface Fixture {
  readonly line: string;
  /** Finds the value in the command's output. Default: the first name that `$new` put into the command. */
  readonly pattern?: RegExp;
  /** Whether all steps get the same value. Otherwise the command runs for each use. */
  readonly shared?: true;
  /** Whether the command is repeated until its output matches. */
  readonly waits?: true;
}

const pattern = /([\da-f]{8}-[\da-f-]{27})/;
const id = /"ID": "([^"]+)"/;
const runningAlloc = `job allocs -t '{{range .}}{{if eq .ClientStatus "running"}}{{.ID}}{{end}}{{end}}'`;

/** The values of `$name` in a command line. `$new` is a new name, and `$secret` the management token. */
export const fixtures: Readonly<Record<string, Fixture>> = {
  alloc: { line: `${runningAlloc} web`, pattern, shared: true, waits: true },
  node: { line: 'node status -json', pattern: id, shared: true },
  eval: { line: 'job allocs -json web', pattern: /"EvalID": "([^"]+)"/, shared: true },
  finished: { line: 'job deployments -json web', pattern: id, shared: true },
  scaling: { line: 'scaling policy list -json', pattern: id, shared: true },
  accessor: { line: 'acl token self', pattern, shared: true },
  job: { line: 'job run -detach -var=id=$new $f/idle.hcl' },
  stopped: { line: 'job stop -detach $job' },
  changed: { line: 'job scale -detach $job 0' },
  tagged: { line: 'job tag apply -name=good $job' },
  started: { line: 'job run -detach -var=id=$new $f/running.hcl' },
  ownAlloc: { line: `${runningAlloc} $started`, pattern, waits: true },
  waiting: { line: 'job run -detach -var=id=$new $f/waiting.hcl' },
  deployment: { line: 'job deployments -json $waiting', pattern: id, waits: true },
  policy: { line: 'acl policy apply $new $f/read.hcl' },
  role: { line: 'acl role create -name=$new -policy=read', pattern },
  token: { line: 'acl token create -policy=read', pattern },
  method: {
    line: 'acl auth-method create -name=$new -type=JWT -token-locality=local -max-token-ttl=1h -config=@$f/jwt.json',
  },
  rule: {
    line: 'acl binding-rule create -auth-method=$method -bind-type=policy -bind-name=read -selector=value.team==a',
    pattern,
  },
  namespace: { line: 'namespace apply $new' },
  variable: { line: 'var put $new a=b' },
  sentinel: { line: 'sentinel apply -level=advisory $new $f/allow.sentinel' },
  git: { line: 'git create -paused -url=https://127.0.0.1:1/a.git -policy=read $new' },
  target: { line: 'notify create -name=$new -url=http://127.0.0.1:1/' },
  gossipKey: { line: 'operator gossip keyring generate', pattern: /(\S+)/, shared: true },
  consulPolicy: { line: 'consul acl policy create -name=$new -rules=@$f/rules.hcl', pattern },
  consulRole: { line: 'consul acl role create -name=$new -policy-name=read', pattern },
  consulToken: { line: 'consul acl token create -policy-name=read', pattern },
  consulMethod: { line: 'consul acl auth-method create -name=$new -type=jwt -config=@$f/jwt.json' },
  consulRule: {
    line: 'consul acl binding-rule create -method=$consulMethod -bind-type=role -bind-name=readers',
    pattern,
  },
  intention: { line: 'consul intention create $new api' },
};
