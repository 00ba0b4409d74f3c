// SPDX-License-Identifier: MPL-2.0
// The intended differences from Nomad 1.11.3, each with its row in docs/compatibility.md.

import type { Part } from './compare.ts';

/** One intended difference. */
export interface KnownDifference {
  /** The start of the row in docs/compatibility.md that explains it. */
  readonly row: string;
  /** Matches `<part>: <case>: <fact>`. */
  readonly where: RegExp;
  /** What each product must show for the explanation to apply. */
  readonly nomad?: RegExp;
  readonly serai?: RegExp;
}

const absent = /^$/;
const fails = /^fails$/;
const known = (row: string, ...entries: Omit<KnownDifference, 'row'>[]): KnownDifference[] =>
  entries.map((entry) => ({ row, ...entry }));

const tasks = [
  known(
    'environment of `raw_exec`',
    { where: /default: env (AGENT_ONLY|SERAI_TEST_\w+|HOME)$/, serai: absent },
    { where: /raw_exec options: env HOME$/, serai: /^=\/\w+/ },
    { where: /raw_exec options: env (USER|LOGNAME)$/, serai: /^=daemon$/ },
  ),
  known(
    'variables of a task',
    { where: /env NOMAD_\w+_(web_ui_x|Mixed_Case_key|MIXED_CASE_KEY)$/, nomad: absent },
    { where: /env (NOMAD_UNIX_ADDR|NOMAD_HOST_(ADDR|IP)_db|KEY_r1|NOMAD_META_OF_R1)$/, nomad: absent },
    { where: /env (KEY_\$|NOMAD_META_OF___)/, serai: absent },
    { where: /env NOMAD_CPU_CORES$/, nomad: /^=\s*$/ },
    { where: /env NOMAD_PARENT_CGROUP$/, serai: /^=serai\.slice$/ },
  ),
  known('`resources { secrets }`', {
    where:
      /(host|environment|exec options): (env NOMAD_MEMORY|container\.Memory|limit memory\.(memsw\.|soft_)?limit)/,
    serai: /^(=64|=128|67108864|134217728)$/,
  }),
  known(
    "owners and modes of a task's directories",
    { where: /: file /, nomad: /^drwxrwxrw[xt] 65534:65534$/, serai: /^drwxrwxrw[xt] 0:0$/ },
    { where: /: file .*alloc\/logs$/, serai: /^drwxr-xr-x 0:0$/ },
    { where: /: (access .*alloc\/logs|\w+ \/alloc\/container)$/, serai: absent },
    {
      where: /exec \w+: file .*\/secrets(\/api\.sock|\/nomad_token)?$/,
      serai: /^(drwx------|-rw-------|srwxr-xr-x) /,
    },
    { where: /docker process: file \/secrets\/(api\.sock|nomad_token)$/, serai: / 0:0$/ },
    { where: /: mount \/(alloc|secrets|mnt\/r[ow])$/, serai: /nosuid,nodev/ },
  ),
  known(
    'swap',
    { where: /limit memory\.swappiness$/, nomad: /^0$/ },
    { where: /exec default: limit memory\.memsw/, serai: /^314572800$/ },
  ),
  known('`resources` limits under `raw_exec`', {
    where: /raw_exec \w+: limit (cpu|memory)\./,
  }),
  known('processes of an `exec` or `java` task', { where: /exec default: limit pids/, serai: /^4096$/ }),
  known('capabilities of `exec` and `java` tasks', { where: /exec \w+: status Cap/, serai: /^0+400$/ }),
  known(
    'sandbox of `exec`',
    { where: /exec default: status (NoNewPrivs|Seccomp)$/, serai: /^[12]$/ },
    { where: /exec default: is first process$/, serai: absent },
    { where: /exec \w+: user$/, nomad: /:0 groups 0$/, serai: /^([1-9]\d*):\1 groups \1$/ },
  ),
  known('`network { hostname }`', { where: /exec bridge: (hostname|hosts|namespace uts)$/ }),
  known('`/etc/hosts`', {
    where: /docker bridge: hosts$/,
    serai: /ip6-allrouters\|172\.26\.x\.x in-0\|10\.3\.3\.3 db\|$/,
  }),
  known("a container's stop signal and timeout", {
    where: /docker \w+: container\.Stop(Signal|Timeout)$/,
    nomad: absent,
  }),
  known("Docker's own log files", {
    where: /docker default: container\.LogConfig\.Config\.max-size$/,
    serai: /^20m$/,
  }),
  known('`pid_mode = "host"`, `ipc_mode = "host"` in `exec`', {
    where: /exec options: (devices|shm blocks)$/,
  }),
  known('groups of a `raw_exec` task', { where: /raw_exec options: user$/, serai: /^1:1 groups 1$/ }),
  known('`pids_limit`', {
    where: /docker default: (container\.PidsLimit|limit pids\.max)$/,
    serai: /^4096$/,
  }),
  known('`no-new-privileges`', {
    where: /docker \w+: (container\.SecurityOpt|status NoNewPrivs)$/,
    serai: /no-new-privileges|^1$/,
  }),
  known(
    "a container's entrypoint",
    { where: /docker process: container\.Entrypoint$/, serai: /^\/\.serai\/launch$/ },
    { where: /docker process: container\.Cmd$/, serai: / \/bin\/env / },
  ),
  known('`load`', { where: /docker network: container\.Image$/, serai: /^sha256:/ }),
  known('`cpuset_cpus`', { where: /docker process: container\.CpusetCpus$/, serai: /^0$/ }),
].flat();

const failedSetup = /Driver Failure, Not Restarting$/;

const events = [
  known('a job asks its driver for more', { where: /denied-user: /, serai: /^(rejected)?$/ }),
  known(
    'task events',
    { where: /(no-artifact|no-user|template-(fails|not-env|outside)): events$/, serai: failedSetup },
    { where: /template-script: events$/, serai: /Started, Killing, Killing, Terminated\(130, 2\), Killed$/ },
    { where: /(prestart-fails|template-waits): events$/, serai: /(Sibling Task Failed|Template)$/ },
  ),
].flat();

const validation = known(
  '`job validate`',
  {
    where:
      /network \{ (mode = "other"|hostname = "a" )|port = "none"|volume "v" \{ type = "other"|identity \{ name = "a" \}|SIGNONE/,
    serai: /^rejected$/,
  },
  {
    where: /unlimited = true; attempts = 2|disk = 10|data = "a"; source = "b"|network \{ dns /,
    serai: /^warning$/,
  },
  // The warning comes from parsing the file, which the CLI does.
  { where: /env \{ A = null/, serai: /^valid$/ },
  {
    where: /: (docker|exec): .*(unknown = 1|"other"|args = "a")|: docker: command = "a":|: exec: args/,
    serai: /^rejected$/,
  },
).concat(known('`cgroup_v1_override`', { where: /raw_exec: .*cgroup_v/, serai: /^rejected$/ }));

const binary = 'base64Decode "/wBhgA=="';

const templates = [
  known('`env` and `mustEnv`', { where: /env "AGENT_ONLY"/, serai: /^=$/ }),
  known('`sprig_env`', { where: /sprig_(gen|derivePassword)/, serai: fails }),
  known('functions that Nomad lacks or disables', {
    where:
      /executeTemplate|sprig_(date|dateInZone|date_in_zone|dateModify|date_modify|htmlDate\w*|now|rand\w+|uuidv4) /,
    nomad: fails,
  }),
  known(
    'types of arguments',
    { where: /\{\{ (byKey|byTag|byPort|explode|join ",") \(sprig_list|contains\w+ \(split/, nomad: fails },
    {
      where: /nomadVar "app\/v" \}\}\{\{ (\.\w+ \| \w+|eq \.number "42"|sprig_hasKey \. "text") \}\}/,
      nomad: fails,
    },
    { where: /nomadVar "app\/v" \}\}\{\{ \.(text)? \| toYAML/, nomad: /key: / },
    { where: /sprig_duration -?\d+ /, nomad: /^=0s$/ },
  ),
  known(
    'invalid input to sprig',
    { where: /sprig_(b32dec|b64dec|regexMatch|toDate) .*(base64Decode|"\("|"" \}\})/, serai: fails },
    { where: /parseFloat "0x/, serai: fails },
  ),
  known(
    'text that is not ASCII',
    {
      where: new RegExp(
        `(toLower|toUpper|sprig_(\\w+case|initials|lower|upper|(un)?title|shuffle)) \\(${binary}`,
      ),
      serai: /^hex /,
    },
    { where: /(sprig_abbrev 5|sprig_nospace|toTitle) " ?héllo/, serai: /^= ?[hH]é/ },
  ),
  known(
    'formats of times and numbers',
    { where: /oDate .*\+02:00"/, serai: /08:00:00 \+0000 UTC$/ },
    { where: /printf "%\[1\]d\|/, serai: /%!/ },
  ),
].flat();

const artifacts = [
  known('`artifact` of a single compressed file', {
    where: /\/file\.txt\.gz: /,
    nomad: fails,
    serai: /^file\.txt: 644 hello$/,
  }),
  known(
    '`artifact`: modes and special files',
    {
      where: /mode:file,|modes\.(tar|zip)|fifo\.tar|s3::/,
      nomad: /: 6(22|66) /,
      serai: /^(?!.*: \d?\d[2367]\d )(?!fails)/,
    },
    { where: /\/symlink\.(tar|zip): /, serai: /soft: link to file$/ },
    { where: /\/hardlink\.tar: /, serai: /hard: 644 target$/ },
    { where: /\/outside\.tar: /, serai: fails },
  ),
  known(
    '`artifact`: more forms',
    {
      where: /options:checksum:(file:|[0-9a-f]{8}:)|file\.txt mode:file: /,
      nomad: fails,
      serai: /^file\.txt: 644 hello$/,
    },
    { where: /~labeled|repo\.git: /, nomad: fails, serai: /top: 644/ },
    { where: /T\.ZIP|archive=true|t\.zip\/\/top/, serai: /top: 644 top$/ },
  ),
  known('`artifact`: mistakes', { where: /archive=rar|file\.txt mode:dir/, serai: fails }),
].flat();

const missingMetrics = [
  /raft|memberlist|serf|runtime|state|variables_locks|scheduler_allocs_reschedule/,
  /nomad_(fsm|rpc|eval|worker|leader|acl|job_summary_get|namespace|service_registration|variables|client_introduction)/,
  /nomad_(plan_(apply|evaluate|wait)|broker_(eval_waiting|total_cancelable|\w+_time)|blocked_evals_(cpu|memory))/,
  /client_(alloc_hook|task_hook|consul|file_system|tasks|unallocated_network|allocs_memory_swap)/,
];

const commands = [
  known('`operator api` with an error status', { where: /operator api .*: exit$/, serai: /^1$/ }),
  known('metrics', {
    where: new RegExp(`metrics: nomad_(${missingMetrics.map(({ source }) => source).join('|')})`),
    serai: absent,
  }),
  known('metrics', { where: /metrics: /, nomad: absent }),
].flat();

/** The intended differences of each part. */
export const knownDifferences: Readonly<Record<Part, readonly KnownDifference[]>> = {
  tasks,
  events,
  validation,
  templates,
  artifacts,
  commands,
};
