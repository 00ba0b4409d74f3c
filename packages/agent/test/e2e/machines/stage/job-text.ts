// SPDX-License-Identifier: MPL-2.0
// Job files whose tasks just sleep, with an argument by which the tests find their processes.

import { mark } from './truth.ts';

export interface JobText {
  readonly type?: string;
  readonly count?: number;
  /** Additional blocks for the job. */
  readonly job?: string;
  /** Additional blocks for the group. */
  readonly group?: string;
  /** A value in the task's environment. Changing it creates a new job version. */
  readonly version?: string;
  readonly update?: string;
  /** How long the tasks run. Default: forever. */
  readonly seconds?: string;
}

export function jobText(name: string, of: JobText = {}): string {
  const { type = 'service', count = 1, job = '', group = '', version = '1', seconds = mark } = of;
  const isSystem = type.startsWith('sys');
  const update =
    of.update ?? (type === 'service' ? 'update {\n max_parallel = 10\n min_healthy_time = "100ms"\n }' : '');
  return `job "${name}" {
  type = "${type}"
  ${job}
  group "g" {
    ${isSystem ? '' : `count = ${count}`}
    ${update}
    network {
      port "http" {}
    }
    restart {
      delay    = "200ms"
      attempts = 10
    }
    ${group}
    task "live" {
      driver       = "raw_exec"
      kill_timeout = "2s"
      config {
        command = "/bin/sleep"
        args    = ["${seconds}"]
      }
      env {
        VERSION = "${version}"
      }
      resources {
        cpu    = 20
        memory = 16
      }
    }
  }
}
`;
}
