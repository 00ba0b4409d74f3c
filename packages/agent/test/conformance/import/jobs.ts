// SPDX-License-Identifier: MPL-2.0
// The jobs that run on Nomad while it is migrated. Each task's command line ends with `task-<name>`.

const idle = 'while sleep 1; do :; done';

interface JobParts {
  readonly id: string;
  readonly namespace?: string;
  readonly node: string;
  readonly driver: 'raw_exec' | 'exec' | 'docker';
  readonly script?: string;
  readonly config?: string;
  readonly group?: string;
  readonly task?: string;
}

function job({ id, namespace = 'default', node, driver, script = idle, ...more }: JobParts): string {
  return `job "${id}" {
  namespace = "${namespace}"
  update {
    min_healthy_time = "1s"
  }
  group "g" {
    constraint {
      attribute = "\${node.unique.name}"
      value     = "${node}"
    }
    ${more.group ?? ''}
    task "t" {
      driver = "${driver}"
      config {
        command = "/bin/sh"
        args    = ["-c", ${JSON.stringify(`trap exit TERM INT; ${script}`)}, "task-${namespace}-${id}"]
        ${driver === 'docker' ? 'image = "busybox:1"' : ''}
        ${more.config ?? ''}
      }
      ${more.task ?? ''}
      resources {
        cpu    = 20
        memory = 32
      }
    }
  }
}
`;
}

const identities = `identity {
  file = true
}
identity {
  name = "other"
  aud  = ["example"]
  ttl  = "1h"
  file = true
}
template {
  destination = "local/color"
  change_mode = "noop"
  data        = "{{ with nomadVar \\"nomad/jobs/app\\" }}{{ .color }}{{ end }}"
}`;

const serve = (address: string): string =>
  `echo hello >/local/index.html; httpd -p ${address} -h /local; ${idle}`;

const published = (name: string, port: number): string => `network {
  mode = "bridge"
  port "http" {
    static = ${port}
    to     = 80
  }
}
service {
  name     = "${name}"
  port     = "http"
  provider = "nomad"
  check {
    type     = "tcp"
    interval = "5s"
    timeout  = "3s"
  }
}`;

/** Envoy is not available, so Consul's built-in proxy is the sidecar. With `binds`, it runs in a container. */
const connect = (
  name: string,
  proxy: string,
  sidecar: string,
  binds?: readonly string[],
): string => `network {
  mode = "bridge"
}
service {
  name = "${name}"
  port = "9001"
  connect {
    sidecar_service {
      ${proxy}
    }
    sidecar_task {
      driver = "${binds ? 'docker' : 'raw_exec'}"
      config {
        ${binds ? `image = "busybox:1"\nvolumes = ${JSON.stringify(binds.map((path) => `${path}:${path}`))}` : ''}
        command = "/bin/sh"
        args    = ["${sidecar}", "-service=${name}", "-listen=:\${NOMAD_PORT_connect_proxy_${name}}"${proxy && ', "-upstream=api:8080"'}]
      }
    }
  }
}`;

const volume = (isDynamic: boolean): string => `volume "data" {
  type   = "host"
  source = "data"
  ${isDynamic ? 'sticky = true' : ''}
}`;

/** Returns the job files by name. `sidecar` is the path of the script that runs a Connect proxy, and `binds` are the paths that it needs. */
export function jobFiles(
  sidecar: string,
  binds: readonly string[],
  hasDynamicVolumes: boolean,
): Readonly<Record<string, string>> {
  const upstream = 'proxy {\n upstreams {\n destination_name = "api"\n local_bind_port = 8080\n }\n }';
  const mount = 'volume_mount {\n volume = "data"\n destination = "/data"\n }';
  const call = 'while sleep 1; do timeout 5 wget -qO- 127.0.0.1:8080 >>/local/calls; done';
  const rows = `echo row >>/data/rows; ${idle}`;
  return {
    app: job({ id: 'app', node: 'n2', driver: 'raw_exec', task: identities }),
    'prod-app': job({ id: 'app', namespace: 'prod', node: 'n1', driver: 'exec', task: identities }),
    plain: job({ id: 'plain', node: 'n1', driver: 'raw_exec' }),
    worker: job({ id: 'worker', node: 'n2', driver: 'exec' }),
    db: job({
      id: 'db',
      node: 'n2',
      driver: 'exec',
      group: volume(hasDynamicVolumes),
      task: mount,
      script: rows,
    }),
    edge: job({ id: 'edge', node: 'n3', driver: 'docker', config: 'network_mode = "host"' }),
    site: job({
      id: 'site',
      node: 'n3',
      driver: 'docker',
      group: published('site', 8081),
      script: serve('80'),
    }),
    shop: job({
      id: 'shop',
      node: 'n3',
      driver: 'exec',
      group: published('shop', 8082),
      script: serve('80'),
    }),
    api: job({
      id: 'api',
      node: 'n3',
      driver: 'exec',
      group: connect('api', '', sidecar),
      script: serve('127.0.0.1:9001'),
    }),
    web: job({
      id: 'web',
      node: 'n3',
      driver: 'docker',
      group: connect('web', upstream, sidecar, binds),
      script: call,
    }),
  };
}

/** A job that is first submitted after the migration. It fails unless it gets its identity. */
export const batchJob: string = job({
  id: 'once',
  node: 'n2',
  driver: 'raw_exec',
  script: 'test -s "$NOMAD_SECRETS_DIR/nomad_other.jwt"',
  task: identities.replace(/template \{.*/s, ''),
}).replace(/update \{[^}]+\}/, 'type = "batch"');
