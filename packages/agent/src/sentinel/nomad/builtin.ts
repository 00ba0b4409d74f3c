// SPDX-License-Identifier: MPL-2.0
// Policies that ship with Serai. `sentinel apply -builtin` stores one as an ordinary policy that can be read and edited.

import { plainSecret } from '@serai/api';

/** The description and source of a Sentinel policy that ships with Serai. */
export interface BuiltinPolicy {
  readonly description: string;
  readonly text: string;
}

/** Returns a policy that requires `condition` for every task of the job. */
const eachTask = (condition: string): string => `main = rule {
  all job.task_groups as group {
    all group.tasks as task {
      ${condition}
    }
  }
}
`;

/** The Sentinel policies that ship with Serai, by name. */
export const builtinPolicies: Readonly<Record<string, BuiltinPolicy>> = {
  'no-privileged': {
    description: 'Containers must not run privileged',
    text: `# privileged containers are as good as root on their machine; drivers also take a string, which may be a variable
${eachTask('string(task.config.privileged else false) matches "(?i)^(false|f|0|)$"')}`,
  },
  'image-digests': {
    description: 'Images must be pinned by digest, so that they cannot be replaced',
    text: `# the job can supply any archive, whatever digest it names; a variable could expand to Podman's "oci-archive:"
is_pulled = func(task) {
  if task.driver is not "podman" {
    return (task.config.load else "") is ""
  }
  return task.config.image not matches "(oci|docker)-archive:|^[^/]*\\\\$\\\\{"
}

# name@sha256:… is one image for ever, a tag is not
${eachTask(`task.config.image is not defined or
        (task.config.image matches "@sha256:[0-9a-f]{64}$" and is_pulled(task))`)}`,
  },
  'image-registries': {
    description: 'Images must come from the listed registries',
    text: `import "strings"

param registries default ["docker.io"]

# a name without a registry is one of docker.io
registry_of = func(image) {
  parts = strings.split(strings.trim_prefix(image, "docker://"), "/")
  # a variable is only resolved on the node, and could name any registry
  if parts[0] contains "\${" {
    return "unknown"
  }
  if length(parts) > 1 and (parts[0] matches "[.:]" or parts[0] is "localhost") {
    return parts[0]
  }
  return "docker.io"
}

# an image that is loaded from an archive comes from no registry
${eachTask(`task.config.image is not defined or
        (registry_of(task.config.image) in registries and (task.config.load else "") is "")`)}`,
  },
  'no-plain-secrets': {
    description: 'The env block of a job must not contain secrets',
    text: `# whoever may read the job reads them: use a template with a variable, or Vault
secret_name = "(?i)${plainSecret.name}"
harmless_name = "(?i)${plainSecret.harmlessName}"
url_with_password = "${plainSecret.urlWithPassword}"

${eachTask(`all task.env as name, value {
        value not matches url_with_password and
        (name not matches secret_name or name matches harmless_name or value is "" or value matches "^\\\\$\\\\{")
      }`)}`,
  },
  'readonly-host-volumes': {
    description: 'Host volumes must be mounted read-only',
    text: `main = rule {
  all job.task_groups as group {
    all group.volumes as _, volume {
      volume.type is not "host" or volume.read_only
    }
  }
}
`,
  },
};
